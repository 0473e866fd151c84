import { useLayoutEffect, useRef } from 'preact/hooks'
import { Button } from './controls'
import { reveal } from './scrolling'
import { state, update } from './state'

/** Shows the state's note if it is `about` this part of the page, and scrolls to it whenever it is given anew. */
export function Note({ about }: { about: 'url' | 'edit' }) {
  const note = state.note?.about === about ? state.note : undefined
  const ref = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => void (ref.current && reveal(ref.current)), [note])
  return note ? (
    <div ref={ref} class="note card" role="alert">
      <span>{note.text}</span>
      <Button label="×" class="quiet" aria-label="Dismiss" onClick={() => update({ note: undefined })} />
    </div>
  ) : null
}
