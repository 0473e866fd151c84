import { render, type VNode } from 'preact'
import { keepingFocus } from './focus'
import { keepingPlace } from './scrolling'
import './styles.css'

export const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)')

/** Renders the page. Each partition that has changed its place slides from its old position to the new one. */
export function draw(page: VNode): void {
  const before = reducedMotion.matches ? null : chipPositions()
  keepingFocus(() => keepingPlace(() => render(page, document.body)))
  if (!before) return
  for (const [key, { chip, left, top }] of chipPositions()) {
    const old = before.get(key)
    if (!old || (old.left === left && old.top === top)) continue
    const translate = [`${old.left - left}px ${old.top - top}px`, '0 0']
    chip.animate({ translate, zIndex: [1, 1] }, { duration: 520, easing: 'cubic-bezier(.3, .7, .2, 1)' })
  }
}

/** Finds each partition's chip and its position. `offsetLeft` and `offsetTop` ignore scrolling and animations. */
function chipPositions() {
  const chips = [...document.querySelectorAll<HTMLElement>('.chip')]
  return new Map(chips.map(chip => [chip.dataset.key, { chip, left: chip.offsetLeft, top: chip.offsetTop }]))
}
