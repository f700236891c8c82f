// Reads dropped folders, and pairs chosen videos with their subtitles.

/** Temporary files and those of systems and browsers, which are left out of dropped folders. */
const IGNORED = /^\.|^(desktop\.ini|thumbs\.db)$|\.(gif|jpe?g|png|url|webp|ytdl)$/i;
const SUBTITLES = /\.(ass|dfxp|json3|lrc|sami|sbv|smi|srt|srv3|ssa|ttml|vtt|xml|(comments|danmaku|live_chat)\.json)$/i;
/** Only the first of these in a dropped folder is sent: the node refuses it, and its message says how to import them all. */
const METADATA = /\.(description|info|json|nfo|txt)$/i;

export interface Chosen {
  file: File;
  /** `suffix` is the end of the name with the language, such as `.en.srt`. */
  subtitles: { file: File; suffix: string }[];
}

/** Pairs files of one folder, by the rule of `subtitles_owner` in the node. Subtitles without a video stay, and get its error. */
export function pair(files: File[]): Chosen[] {
  const chosen = files.filter((file) => !SUBTITLES.test(file.name)).map((file): Chosen => ({ file, subtitles: [] }));
  const videos = chosen
    .filter(({ file }) => !METADATA.test(file.name) && !IGNORED.test(file.name))
    .map((video) => ({ video, stem: video.file.name.replace(/\.[^.]*$/, "") }))
    .sort((a, b) => b.stem.length - a.stem.length);
  for (const file of files.filter((file) => SUBTITLES.test(file.name))) {
    const named = videos.find(({ stem }) => file.name.startsWith(stem) && /[-._ ]/.test(file.name.charAt(stem.length)));
    const owner = named ?? (videos.length === 1 ? videos[0] : undefined);
    if (owner) owner.video.subtitles.push({ file, suffix: file.name.slice(named?.stem.length) });
    else chosen.push({ file, subtitles: [] });
  }
  return chosen;
}

export async function dropped(files: File[], entries: (FileSystemEntry | null)[]): Promise<Chosen[]> {
  if (!entries.some((entry) => entry?.isDirectory)) return pair(files);
  const all = await read(entries.filter((entry) => entry !== null));
  const first = all.find(({ file }) => METADATA.test(file.name));
  return all.filter((one) => one === first || !METADATA.test(one.file.name));
}

/** The files among the entries of a folder, and those in its subfolders. */
async function read(entries: FileSystemEntry[]): Promise<Chosen[]> {
  const [files, deeper]: [File[], Chosen[]] = [[], []];
  for (const entry of entries) {
    if (entry.isDirectory) deeper.push(...(await read(await children(entry as FileSystemDirectoryEntry))));
    else if (!IGNORED.test(entry.name)) files.push(await new Promise<File>((done, fail) => (entry as FileSystemFileEntry).file(done, fail)));
  }
  return [...pair(files), ...deeper];
}

async function children(folder: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = folder.createReader();
  const all: FileSystemEntry[] = [];
  for (;;) {
    // Each call returns at most 100 entries.
    const some = await new Promise<FileSystemEntry[]>((done, fail) => reader.readEntries(done, fail));
    if (some.length === 0) return all;
    all.push(...some);
  }
}
