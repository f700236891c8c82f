
## Large files

download-too-large = { $size }, too large for the player (limit: { $n } MB)
js-danmaku-left-out = This video has more danmaku than the player can show. Left out at equal distances: { $n }. The files under Details contain all of them.
reason-invalid-manifest = Could not save the video's list of files: { $why }. Please report this bug and include the node's log.
reason-large-subtitles = it is larger than the limit of { $n } MB for subtitles; it is kept, but not shown
history-limit = Takeout's watch-history.html, ZIP and tgz files also work. Maximum size: 256 MB, also when unpacked.
history-too-large = The file is too large. The limit is { $n } MB. If it is an archive, unpack it and import only the history file.
history-unpacks-too-large = The content of the file is too large when unpacked. The limit is { $n } MB. Import only the history file, or export a shorter period.
history-too-many-files = The archive has too many files. The limit is { $n }. Unpack it and import only the history file.
history-too-many-videos = The file has too many videos. The limit is { $n }. Export a shorter period.
history-damaged = The file is damaged, incomplete or encrypted. Download or export it again.
history-partly-damaged = A part of the file is damaged or missing, so only its readable entries were used. Export it again to import the rest.
history-unknown-dates = Entries with an unreadable date: { $n }. Their dates are estimated. For exact dates, export the history as JSON.
history-advertisements = Advertisements that were left out: { $n }.
history-interrupted = The upload was interrupted. Send it again.
history-malformed = The request is not a complete form with a file. Send the file as the field “history” of a multipart form.
history-upload-timed-out = The upload took longer than { $n } minutes. Compress the file as ZIP, or use a faster connection.
history-timed-out = Reading the file took longer than { $n } minutes. Export a shorter period.
history-busy = The node is importing other watch histories. Try again in a few minutes.
history-no-python = This file needs tools that the node is still installing. Try again in a few minutes.
history-no-space = The node does not have enough disk space for this file. Ask its admin to free some.
