// Keeps the field with the focus in place on the screen while the page is updated, so that nobody has to search for it while typing.

export function startFocus(): void {
  const main = document.querySelector<HTMLElement>("#watch");
  if (!main) return;
  let field: Element | null = null;
  let top = 0;
  const note = (): void => {
    field = document.activeElement?.closest("#watch > div") ? document.activeElement : null;
    if (field) top = field.getBoundingClientRect().top;
  };
  document.addEventListener("focusin", note);
  document.addEventListener("focusout", () => (field = null));
  addEventListener("scroll", note, { passive: true });
  new ResizeObserver(note).observe(main);
  // This runs after the page has changed and before the browser draws it.
  document.addEventListener("horahora:live", () => {
    if (!field?.isConnected || top < 0 || top > innerHeight) return;
    const shift = field.getBoundingClientRect().top - top;
    // If the related videos are the longer column, new content does not make the page longer.
    if (shift > 0) document.body.style.minHeight = `${scrollY + innerHeight + shift}px`;
    scrollBy({ top: shift, behavior: "instant" });
    note();
  });
}
