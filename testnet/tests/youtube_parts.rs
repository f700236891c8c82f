//! Comments, subtitles and other parts of videos from YouTube, and later checks for changes.
