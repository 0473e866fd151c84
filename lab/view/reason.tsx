/** Lets the user pick a partition's chip, by keyboard, click or tap, and shows the chip's explanation below it. */

import { useLayoutEffect, useRef } from 'preact/hooks'

/** Arrow keys, Home and End go to another chip of the same board. They do not reach the page's shortcuts. */
export function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  if (event.ctrlKey || event.metaKey || event.altKey) return
  const chips = [...event.currentTarget.closest('.rows')!.querySelectorAll<HTMLElement>('.chip')]
  const at = chips.indexOf(event.currentTarget)
  const [back, on] = [at - 1, at + 1]
  const to = { ArrowLeft: back, ArrowUp: back, ArrowRight: on, ArrowDown: on, Home: 0, End: chips.length - 1 }[
    event.key
  ]
  if (to === undefined) return
  event.preventDefault()
  event.stopPropagation()
  chips[to]?.focus()
}

/** Floats below the picked chip of its board. A screen reader has the same text as the chip's name. */
export function Reason({ text }: { text: string }) {
  const ref = useRef<HTMLParagraphElement>(null)
  const elements = () => [ref.current!, ref.current!.parentElement!.querySelector<HTMLElement>('.picked')!] as const
  useLayoutEffect(() => {
    const [box, chip] = elements()
    box.style.top = `${chip.offsetTop + chip.offsetHeight + 5}px`
    box.style.left = `${Math.max(0, Math.min(chip.offsetLeft, box.parentElement!.clientWidth - box.offsetWidth))}px`
  })
  useLayoutEffect(() => {
    const [box, chip] = elements()
    const { top, bottom } = chip.getBoundingClientRect()
    // A chip that has moved by itself must not pull back a user who has scrolled away.
    if (bottom > 0 && top < innerHeight) box.scrollIntoView({ block: 'nearest' })
  }, [])
  return (
    <p ref={ref} class="reason" role="tooltip">
      {text}
    </p>
  )
}
