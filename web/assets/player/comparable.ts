// The form of a text in which filters compare it.

/** Ignores case and width, so that `ＷＷ` equals `ww` and `ｳﾎﾟﾂ` equals `ウポツ`. */
export function comparable(text: string): string {
  return text.normalize("NFKC").toLowerCase().replace(/\s+/g, " ").trim();
}
