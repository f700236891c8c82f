// The script for danmaku. It is a file of its own, as the first frame does not need it.

export { start } from "./player/danmaku/menu";
