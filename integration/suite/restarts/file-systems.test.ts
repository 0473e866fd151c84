/**
 * State files under mounts and among other users. Setting those up needs root, so each test is a shell
 * script in a container of its own.
 */
import { execFile, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { describe, expect, test } from '@jest/globals'
import { compile } from '../../../test/support/compile'
import { sharedKafka } from '../../../test/support/shared-kafka'

const { network } = sharedKafka
const { NODE_IMAGE = '' } = process.env

/**
 * A script can use the empty directories /state and /mnt, and three commands. `$keeper` runs state-file-keeper.ts,
 * `living` starts a keeper that stays, and `overlay NAME` mounts a root file system as a container has one.
 */
const preamble = `printf %s "$KEEPER" >/keeper.cjs; keeper='node /keeper.cjs'
  mkdir -p /state /mnt; mount -t tmpfs none /mnt
  living() {
    $keeper /state wait >/mnt/said &
    until [ -s /mnt/said ]; do sleep 0.1; done
    read -r said </mnt/said || printf %s "$said"
  }
  overlay() {
    mkdir -p /mnt/$1 /mnt/$1-upper /mnt/$1-work
    mount -t overlay none -o "xino=off,lowerdir=/,upperdir=/mnt/$1-upper,workdir=/mnt/$1-work" /mnt/$1
    mount --bind /proc /mnt/$1/proc
  }`

/** The arguments of `docker` that run a script. */
function containerFor(script: string): string[] {
  const labels = Object.entries(network!.labels).map(([name, value]) => `--label=${name}=${value}`)
  const mayMount = ['--cap-add=SYS_ADMIN', '--security-opt=apparmor=unconfined']
  const container = ['--rm', '--network=none', '--env=KEEPER', '--entrypoint=sh', ...labels, ...mayMount, NODE_IMAGE]
  return ['run', ...container, '-ec', `${preamble}\n${script}`]
}

/** Returns what the keepers have said: "kept" for a state file, and for a search the number of dead processes. */
async function asRoot(script: string): Promise<string> {
  const env = { ...process.env, KEEPER: readFileSync(compile('src/loop/group/testing/state-file-keeper.ts'), 'utf8') }
  return (await promisify(execFile)('docker', containerFor(script), { env })).stdout
}

// Depending on the kernel, a rootless engine may refuse an overlay of a container's root, or any mount.
const engineRuns = (script: string) => network && NODE_IMAGE && spawnSync('docker', containerFor(script)).status === 0
const withMounts = engineRuns('true') ? describe : describe.skip
const withOverlay = engineRuns('overlay probe') ? test : test.skip

withMounts('with mounts and other users (needs Docker)', () => {
  withOverlay('a restarted container finds its dead process, though its root has a new device number', async () => {
    const said = await asRoot(`overlay container; chroot /mnt/container $keeper /state exit
      umount -R /mnt/container; overlay takes-the-number; overlay container
      chroot /mnt/container $keeper /state search`)
    expect(said).toBe('kept1')
  })

  describe('a living process is not taken for dead', () => {
    withOverlay('through an overlay mount, where its socket refuses', async () => {
      const said = await asRoot(`living; mkdir /mnt/empty /mnt/view
        mount -t overlay none -o xino=off,lowerdir=/state:/mnt/empty /mnt/view; $keeper /mnt/view search`)
      expect(said).toBe('kept0')
    })

    withOverlay('by a process of the same hostname whose root is an overlay of /', async () => {
      expect(await asRoot('living; overlay sandbox; chroot /mnt/sandbox $keeper /state search')).toBe('kept0')
    })
  })

  describe('what cannot be trusted or used proves nothing', () => {
    test.each([
      ['a state file of another user', 'chown 1234 /state/*/*.note', /^kept10$/],
      ['a folder of another user', 'chown 1234 /state/*', /^kept1.*of this user.* 0$/],
      [
        'a parent of another user, even with the sticky bit',
        'chmod 1777 /state; chown 1234 /state',
        /^kept1.*other users can rename.* 0$/,
      ],
    ])('%s', async (_, spoil, expected) => {
      expect(await asRoot(`$keeper /state exit; $keeper /state search; ${spoil}; $keeper /state search`)).toMatch(
        expected,
      )
    })

    test('a mount whose source was deleted, and the process still exits', async () => {
      const said = await asRoot(`mkdir /mnt/source; mount --bind /mnt/source /state; rmdir /mnt/source
        $keeper /state/below return`)
      expect(said).toMatch(/ENOENT.*kept$/)
    })

    test('a host without /proc, which no other directory would mend', async () => {
      expect(await asRoot('mount -t tmpfs none /proc; $keeper /state search')).toMatch(/Let the process read .proc/)
    })
  })
})
