/** Which system packages have the tools: for the set-up to install them, and to tell a user how to get them. */
import { hasCommand, isRoot, output } from './system'
import { javacProblem, javaProblem, mavenProblem, type Program } from './tools'

export type Installable = Program | 'Docker'

const policyOf = (name: string) => output('apt-cache', ['policy', name]) ?? ''
const isInstalled = (name: string) => /Installed: \d/.test(policyOf(name))
/** The version of a package that apt would install, if it has one. */
const candidateOf = (name: string) => /Candidate: (\d\S*)/.exec(policyOf(name))?.[1]

export const knownToApt = (...names: string[]) => names.filter(candidateOf)

/** The default is Java 11 on Debian 11 and Ubuntu 22.04, which is too old for Kafka. */
const jdk = () => (/^2:1\.11\b/.test(candidateOf('default-jdk-headless') ?? '') ? 'openjdk-17' : 'default')

/** Debian 12, Debian 13 and Ubuntu 24.04 all have the names that apt is not asked about. */
export const aptPackages: Record<Installable, () => string[]> = {
  Java: () => [
    ...((javaProblem() ?? javacProblem()) ? [`${jdk()}-jdk-headless`] : []),
    ...(mavenProblem() ? ['maven'] : []),
  ],
  OpenSSL: () => ['openssl'],
  // Ubuntu has Chromium only as a snap.
  Chromium: () => knownToApt('chromium').flatMap(name => [name, 'fonts-dejavu-core']),
  Prometheus: () => ['prometheus', ...knownToApt('promtool')],
  PostgreSQL: () => ['postgresql'],
  Docker: () => ['docker.io', 'iptables', ...(hasCommand('docker') ? [] : knownToApt('docker-cli'))],
  Compose: () => [knownToApt('docker-compose-v2')[0] ?? 'docker-compose'],
  Bash: () => ['bash'],
  Git: () => ['git'],
}

const onMacOs = process.platform === 'darwin'

/** What follows `brew install`. Casks exist only on macOS, where the formula `openjdk` would not be on PATH. */
const homebrewPackages: Record<Installable, string | false> = {
  Java: onMacOs ? 'temurin maven' : 'openjdk maven',
  OpenSSL: 'openssl',
  Chromium: onMacOs && '--cask google-chrome',
  Prometheus: 'prometheus',
  PostgreSQL: 'postgresql@17 && brew link --force postgresql@17',
  Docker: onMacOs && '--cask docker-desktop',
  Compose: 'docker-compose',
  Bash: 'bash',
  Git: 'git',
}

const withoutPackage: Partial<Record<Installable, string>> = {
  Java: 'put Java 17 or newer and Maven first on PATH, with a matching JAVA_HOME',
  Chromium: "install Chrome or Debian's package chromium, or set CHROMIUM to the path of such a browser",
  Docker: onMacOs ? 'install Docker Desktop' : 'run: curl -fsSL https://get.docker.com | sh',
}

export const hasPackageManager = () => ['apt-get', 'brew'].some(hasCommand)

/** What a user of this system has to do, as the end of a sentence. A command comes last, so that it can be copied. */
export function howToGet(tool: Installable): string {
  // A package that is installed already would not help, as when an older program comes first on PATH.
  const packages = hasCommand('apt-get') ? aptPackages[tool]().filter(name => !isInstalled(name)) : []
  const aptGet = isRoot ? 'apt-get' : 'sudo apt-get'
  if (packages.length > 0) return `run: ${aptGet} update && ${aptGet} install ${packages.join(' ')}`
  if (hasCommand('brew') && homebrewPackages[tool]) return `run: brew install ${homebrewPackages[tool]}`
  return withoutPackage[tool] ?? `install ${tool}, and put it on PATH`
}
