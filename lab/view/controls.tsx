import type { ComponentProps } from 'preact'
import { useState } from 'preact/hooks'

export const Button = ({ label, ...props }: ComponentProps<'button'> & { label: string | number }) => (
  <button type="button" {...props}>
    {label}
  </button>
)

/** A button that copies the string that `text()` returns to the clipboard. It is disabled if `text` is undefined. */
export function CopyButton({ label, text }: { label: string; text: (() => string) | undefined }) {
  const [isCopied, setCopied] = useState(false)
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text!())
      setCopied(true)
      setTimeout(setCopied, 1600, false)
    } catch {
      // The clipboard is unavailable, such as on a remote page over plain HTTP. Open the text in a new tab for copying.
      open(URL.createObjectURL(new Blob([text!()], { type: 'text/plain;charset=utf-8' })))
    }
  }
  return <Button label={isCopied ? 'Copied' : label} class="copy" aria-live="polite" disabled={!text} onClick={copy} />
}

interface SwitchProps {
  readonly name: string
  readonly options: readonly string[]
  readonly value: number
  readonly onChange: (index: number) => void
}

/** A row of buttons that work like radio buttons. */
export const Switch = ({ name, options, value, onChange }: SwitchProps) => (
  <fieldset class="switch" name={name} aria-label={name}>
    {options.map((option, i) => (
      <Button key={option} label={option} aria-pressed={i === value} onClick={() => onChange(i)} />
    ))}
  </fieldset>
)
