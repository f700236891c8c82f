//! Archiving from YouTube through yt-dlp's real extractor.
