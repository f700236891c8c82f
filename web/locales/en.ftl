# The English text of the web interface. Every language file has the same keys; see docs/development/CONTRIBUTING.md.

## Frame of every page

frame-skip = Skip to content
frame-logo = Horahora, home page
frame-about = { $node_name }: a shared video archive.
frame-main = Main menu
frame-search-label = Search videos, or paste a link
frame-me = Your account: { $name }
frame-theme = Theme: { $theme_word }
frame-about-link = About
frame-terms = Terms
frame-privacy = Privacy
lang-menu = Language
frame-node = Node
frame-group = Group
theme-auto = automatic
theme-light = light
theme-dark = dark
tools-missing = Tool missing
tools-fetching = Installing
nav-home = Home
nav-browse = Browse
nav-search = Search
nav-subscriptions = Subscriptions
nav-library = Library
nav-manage = Manage
nav-overview = Overview
nav-downloads = Downloads
nav-log = Log
nav-sign-up = Sign up
nav-log-in = Log in

## Parts that several pages share

tools-title = Tools
tools-why = Downloads start when these tools are installed.
card-sound-only = audio only,
card-watched = Watched
card-progress = Watched { $n } %
follow-on = Subscribed
follow-off = Subscribe
own-lists = Lists
own-favourites = Favourites
own-later = Watch later
own-watched = Watch history
own-uploads = Uploads
group-private = private
copy-button = Copy
copy-id = Copy the ID { $short }
copy-address = Copy the address { $short }
copy-token = Copy the token { $short }
copy-code = Copy the code { $short }
state-queued = Queued
state-running = Running
state-waiting = Waiting
state-paused = Paused
state-needs-operator = Action needed
state-done = Complete
state-failed = Failed
state-gone = Missing
state-refused = Skipped
state-incomplete = Incomplete
upload-refused = Rejected
verdict-refused = Rejected
bar-done = done
bar-running = running
bar-failed = failed
bar-waiting = waiting
bar-deleted = deleted
bar-skipped = skipped
count-deleted = Deleted: { $n }.

## Home

home-new = <b>Welcome to your new node.</b> Create your account, and choose who can watch.
home-set-up = Set up
home-working = In progress
home-working-why = playable after the first few seconds
requests-all = All downloads
home-more = Show more
home-continue = Continue watching
home-continue-drop = Remove from “Continue watching”
home-empty = Nothing is archived yet
home-empty-why = Start with videos that you already have, or with a link to a video, channel or tag.
home-empty-visitor-why = This node shows no videos to visitors.
home-empty-group = Members can add their existing videos on the group's page under Groups.
home-empty-no-group = To archive together with others, first <a href="/friends">create or join a group</a>.
archive-something = Add videos
home-log-in = Log in to watch
home-import = Import a folder
home-paste = Paste a link
home-empty-viewer = No videos to watch yet
home-empty-viewer-why = Videos appear on this page when an admin adds or shares them.
videos-older = Older videos

## Search

search-filters = Filters
search-site = Site
search-length = Length
search-from = From year
search-to-year = To year
search-creator = Creator
search-tag = Tag
search-safety = Safety
search-unwatched = Unwatched
search-within = Search these videos
search-no-match = No video matches all keywords and filters. Remove one of them above.
search-none-ready = No video can be watched yet. Videos appear when they are archived.
browse-videos = Videos
browse-creators = Creators
browse-tags = Tags
browse-playlists = Playlists
browse-creators-n =
    { $n ->
        [one] 1 creator
       *[other] { $n } creators
    }
browse-tags-n =
    { $n ->
        [one] 1 tag
       *[other] { $n } tags
    }
browse-playlists-n =
    { $n ->
        [one] 1 playlist
       *[other] { $n } playlists
    }
browse-name = Filter by name
browse-no-match = No name matches on this page. Shorten the text or clear the filter.
browse-no-creators = Creators appear when one of their videos is archived.
browse-no-tags = Tags appear when a video with tags is archived.
browse-no-playlists = A playlist, mylist or series appears when its link is archived.
browse-folders = Folders
browse-folder = Folder
browse-no-folders = A folder appears when it is imported and contains a video that you may see.
browse-unknown-folder = This folder does not exist, or contains no video that you may see.
details-edit = Edit details
details-date = Date of recording
details-effect = Everybody who sees the video sees the change. The file stays as it is.
details-bad-length = The title is empty, or a text is too long. The limits are 512 bytes for the title and 20,000 for the description.
details-bad-date = Enter a day after 1 January 1970 that is not in the future.
error-not-editable = Only videos from files that this node has archived can be edited. A video from a site keeps the details of that site.
error-not-uploader = Only an admin or the trusted account that uploaded this video can edit it.
playlist-archived = Archived playlist
playlist-request = Show archiving status
playlist-unknown = This node has no playlist with this ID.
creator-no-name = Unnamed creator
sort-playlist = Playlist order
sort-most-videos = Most videos
sort-largest = Largest
sort-by-name = Name
search-gone = No longer on the original site
search-deleted = Deleted on this node
search-show = Show results
search-clear = Clear
search-terms = Search terms
search-without = without
search-remove = Remove { $text }
search-sort-by = Sort by
search-sort = Sort
search-feed-hint = New results of this search, for feed readers
search-feed = Feed
named-archived = This video is archived
named-missing = This node has no copy that you can watch
named-gone = The original site no longer has { $id }. Another node may have a copy.
named-elsewhere = If the original site no longer has { $id }, another node may have a copy.
named-watch = Watch
named-find = Look for copies
named-archive = Archive from the original site
search-nothing = Nothing found
search-empty = Nothing is archived yet. Paste a link. You can watch the first video as soon as its first seconds are downloaded.
search-everything = All videos
search-pages = Pages
search-next = Next
browse-archive = Browse the archive

## Watch

changes-heading = History
changes-count = Changes on the original site: { $n }
changes-dates = Each date shows when a node noticed the change. The change itself may be older.
changes-incomplete = Changes may be missing, because this node lacks earlier details of the video. Reload the page while the node that archived it is online.
changes-noticed = Noticed on { $date }
changes-title = Title changed
changes-description = Description changed
changes-tags = Tags changed
changes-thumbnail = Thumbnail changed
changes-length = Length changed
changes-removed = Removed from the original site
changes-returned = Back on the original site
changes-before = Before
changes-after = After
changes-tags-added = Added
changes-tags-removed = Removed
changes-play = Play this version ({ $length })
changes-no-copy = { $length }. No known node has a copy of this version.
changes-image = Thumbnail
changes-left-out = Older changes that only the API lists: { $n }

watch-other-copy = This is another copy of the video.
watch-best-copy = Play the best copy
say-label = Danmaku comment, shown across the video at this moment
say-hint = Add a danmaku comment
say-where = Position
say-scroll = Scrolling
say-top = Top
say-bottom = Bottom
say-colour = Colour
say-send = Send
list-next = Next
watch-beside = Transcript and danmaku
watch-other-videos = Other videos
watch-actions = More
say-style = Position and colour
say-write = Write a danmaku comment
transcript = Transcript
transcript-lines = Transcript by time
transcript-filter = Filter lines
transcript-loading = Loading the transcript…
transcript-failed = Could not load the transcript. Reload the page to try again.
transcript-empty = These subtitles have no text.
transcript-no-match = No line contains this text. Try other words or other subtitles.
danmaku-words = Hide comments with these words (one per line)
js-danmaku-hidden = Hidden: { $count }
list-go-on = Autoplay
list-here = Videos in this list
danmaku-follow = auto-scroll
danmaku-by-time = Danmaku by time
danmaku-actions = Show author and actions
danmaku-at = Danmaku comment at { $time }
danmaku = Danmaku
watch-related = Related
watch-plays-soon = You can watch as soon as the first seconds are downloaded.
comments = Comments
watch-sent-at = recorded { $published }
watch-published = published { $published } on { $site }
watch-groups = Groups:
watch-visible-to = Visible to:
watch-favourite = Favourite
watch-download = Download
watch-origin = Original page
watch-share = Share
subtitles-automatic = automatic
language-unknown = Unknown language
watch-link = Link
watch-copy-moment = Copy link at current time
watch-embed = Embed code
watch-list = List
list-new = New list
make-it = Create
watch-hide = Block on this node
watch-hide-why = Reason (shown to anyone who opens this video)
watch-hide-go = Block for viewers
watch-hide-effect = Only moderators can watch it on this node.
watch-remove = Remove
watch-remove-withdraw = Unshare
watch-remove-withdraw-effect = Your household can still watch it. Other nodes no longer get it.
watch-remove-hide-effect = Viewers can no longer watch it on this node. Its files stay, and you can undo this.
watch-remove-title = Ways to remove this video
watch-remove-delete-effect = Its disk space becomes free. Only another copy can bring it back.
watch-remove-delete-in-place = The video leaves the archive of this node. Its file stays in its folder.
watch-damaged = <b>The original file is damaged.</b> The last { $missing } could not be read. The rest plays.
watch-gone = <b>No longer on { $site } (since { $gone }).</b> This archive still has it.
watch-hidden-by = <b>Blocked by { $by }. Only moderators can see it.</b> { $reason }
watch-show-again = Undo the block
watch-tags = Tags
watch-own-device = added from a file
site-file = file
watch-on-site = on { $site }
watch-all-of-them = all archived videos
watch-from = Source
watch-look = Check for changes
watch-look-why = Gets new comments and details, and a better version if the site has one. Nothing old is deleted. This also runs automatically.
watch-renditions = Video quality
watch-report = Report
watch-details = Details
watch-preparing = Preparing the file…
watch-more = More
watch-fold-open = Show more
watch-fold-close = Show less
report-what = What is wrong?
report-more = Details
report-go = Send report
report-sent = Thank you for your report
report-sent-user = The moderators of this node will read it. You can see their answer on your account page.
report-sent-visitor = The moderators of this node will read it. They can reply only if you have written how to reach you.
holders-title = Stored on
holders-node = Node
holders-holds = Stored
keep-here = Keep a copy here
keep-stop = Stop
keep-stop-what = copying the video to this node
keep-kept = Copy kept here
keep-let-go = Stop keeping
keep-let-go-what = the copy on this node
holders-here = (this node)
copies-none = No copy available now
copies-no-whole = No complete copy yet
copies = 
    { $n ->
        [one] 1 copy
       *[other] { $n } copies
    }
holds-none = No connected node has this video.
holds-this = { $node } (this node)
holds-one = Stored only on { $a }.
holds-extra = Complete copy; the group does not count it
holds-encrypted = Encrypted copy
copies-only-extra = No copy in this group yet
holds-offline = Complete copy; offline now
holds-two = Stored on { $a } and { $b }.
holds-more = Stored on { $a }, { $b } and { $n } more.
holds-part = { $a } has part of it.
holds-parts = { $n } nodes have part of it.
blank-words = Only details and comments were archived
blank-unplayable = Available only as a download
blank-nothing = There is nothing to play
blank-not-yet = Not playable yet
blank-archiving = Still being archived
blank-away = Not available right now
vote-up =
    { $n ->
        [one] Vote up, { $n } vote
       *[other] Vote up, { $n } votes
    }
vote-down =
    { $n ->
        [one] Vote down, { $n } vote
       *[other] Vote down, { $n } votes
    }
votes-up =
    { $n ->
        [one] vote up
       *[other] votes up
    }
votes-down =
    { $n ->
        [one] vote down
       *[other] votes down
    }

## Player

player = Player
player-play = Play
player-retry = Try again
player-script = The player needs JavaScript.
player-no-files = The rest of the page works without it.
player-files = You can also download a file:
player-seek = Seek
player-play-k = Play (k)
player-mute-m = Mute (m)
player-volume = Volume
player-part = still being archived
danmaku-d = Danmaku (d)
danmaku-show = Show
danmaku-fold = Merge repeated comments (8888)
player-cc = Subtitles (c)
player-off = Off
player-subtitles = Subtitles
player-sound = Audio track
player-speed = Speed
player-quality = Quality
player-even = Normalise volume
player-keyboard = Keyboard
player-letters = Single-key shortcuts
player-pip = Picture in picture (i)
player-theatre = Theatre mode (t)
player-full = Full screen (f)
player-better = <b>More video qualities are ready.</b>
player-better-go = Load them
player-slow = This node is too slow to convert the video while it plays. An admin can prepare it.
player-slow-go = Prepare in advance
player-slow-done = The video is being prepared. Come back later.
player-settings = Settings
player-sound-on = Turn on sound
player-next = Next video
player-next-stop = Cancel
player-start = Start videos when their page opens
player-go-on = Play the next video at the end
player-cast = Play on another device
player-cast-none = No device found
player-time = 0:00 of { $clock }
danmaku-opacity = Opacity
danmaku-size = Size
danmaku-density = Density
danmaku-area = Screen area

## Comments

talk-your = Your comment
talk-moment = A time such as 1:38 becomes a link to that moment.
talk-comment = Comment
talk-account = You need an account to comment: <a href="/sign-up">sign up</a>.
talk-log-in = <a href="/login?next={ $href }">Log in</a> to comment or vote.
talk-older = Older comments are not shown.
talk-reply = Reply
talk-reply-to = to { $name }
talk-your-reply = Your reply to { $name }
talk-delete = Delete
talk-delete-what = your comment
talk-what-said = the comment by { $name }
report-more-hint = Details
reason = Reason
talk-hide-reason = Reason (shown instead of the comment)
talk-hide-it = Hide
talk-hide-only-here = This hides it only on this node. The moderators of its author's node, or of an admin of the group, can hide it everywhere.

## Log in and sign up

login-title = Log in to { $node_name }
login-here = Your account works only on this node.
login-none-needed = You can watch without an account.
login-new-open = New here? <a href="/sign-up">Sign up</a>.
login-new-invited = New here? You need an invitation from this node's admin. <a href="/sign-up">Sign up with an invitation</a>.
login-closed = Sign-up is closed on this node.
login-forgot = Forgot your password? This node's admin can set a new one.
login-operator = The node prints a login link at each start. On a NAS, copy the latest one from the log of the container. In a shell, <code>horahora login</code> prints one.
login-first = This node has no accounts yet. Paste its login link to show that it is yours.
login-link = Login link
login-link-use = Use a login link
login-link-go = Continue
account-name = Name
password = Password
sign-up-operator = This is the admin account. Use it to log in from any device.
sign-up-lives = The account works only on { $node_name }. No email address needed.
sign-up-invitation = Invitation code
sign-up-name-hint = Shown to other users. Letters and digits of any script.
sign-up-go = Create account
sign-up-have = Already have an account? <a href="/login">Log in</a>.
password-hint = At least 8 characters. Longer is safer.
password-again = Enter the password again.

## Account

account = Your account
account-since = { $rank } on { $node_name } since { $since }. { $may }
account-audit = Moderation log
log-out = Log out
settings = Settings
account-sessions = Active sessions
account-used = last used { $seen }
account-here = This browser
browser-on = { $browser } on { $system }
account-old = Current password
account-new = New password
account-others-out = This logs you out of all other browsers.
account-change = Change password
account-apps = Apps for Jellyfin
account-apps-why = Phones, TVs and Kodi can play this node's videos with an app for Jellyfin. Enter this server address in the app:
account-apps-code = Log in with your name and password there. Or choose Quick Connect, and enter the code that the app shows:
account-code = Quick Connect code
account-connect = Connect app
account-connected = Connected: { $app }
app-videos = Videos
app-creators = Creators
account-programs = API tokens
account-programs-why = A token lets a program use the API with your account. Anyone who has the token can act as you. Revoke it if you lose it.
account-copy-now = <b>Copy the token now.</b> It is shown only once.
account-token-row = { $may }, valid until { $until }, { $seen }
take-back = Revoke
account-token-name = Name
account-token-hint = for example: backup script
account-token-may = Permissions
account-days = Valid for (days)
account-make-token = Create token
token-read = read only
token-viewer = comment, vote and edit lists
token-trusted = also download videos
token-moderator = also moderate
token-admin = everything that you can do
account-reported = Your reports
account-no-answer = No moderator has answered yet.
account-data = Your data
account-data-why = Download your account key, lists, favourites, watch history, playback positions and subscriptions. The key lets you use the same identity on another node, so keep the file secret.
account-export = Export
account-delete = Delete account
account-delete-why = Your account, its key and its sessions are deleted immediately. Archived videos stay. Your comments and danmaku stay too, under your name, so delete them first if you want them gone.
account-password = Your password
account-delete-go = Delete { $name }
account-key = Your public key, by which other nodes know you: <code class="id">{ $id }</code>

## Followed searches, lists and favourites

following-none = No subscriptions yet
following-how = Press Subscribe on a creator, a video or a search. Their new videos then appear on this page.
following-empty = No videos yet. New ones will appear here.
following-feed-of = for { $words }
following-end = Unsubscribe
follow-lists = New archived videos of this creator appear in <a href="/subscriptions">Subscriptions</a>.
follow-request = Show download
follow-stays = This node subscribes to the source for all accounts. Only a moderator or the person who added it can stop that.
follow-account = You need an account to subscribe to creators: <a href="/sign-up">sign up</a>.
follow-impossible = New uploads of this creator cannot be archived automatically: the site has no list of them.
follow-who = New uploads can be archived by users with the role trusted or higher.
follow-who-here = On this node: { $names }.
follow-new = Archive new uploads
follow-monthly = { $n ->
    [one] About { $size } per month ({ $n } upload)
   *[other] About { $size } per month ({ $n } uploads)
}
follow-monthly-unknown = Disk space unknown: the archived videos do not show how often this creator uploads
follow-existing = Also archive existing videos
follow-each = About { $size } per video
follow-each-unknown = Disk space unknown
follow-stops = Unsubscribing or pausing stops the archiving of new uploads for the whole group. Archived videos stay.
follow-options = Subscription options
follow-without = Subscribe without archiving
follow-checked = New uploads are archived, checked { $ago }, next check { $next }.
follow-not-checked = New uploads are archived. The first check has not finished yet.
follow-not-archived = New uploads are not archived.
follow-paused = Archiving is paused.
follow-one-list = Enter one link to a channel, playlist or tag. You cannot subscribe to a single video.
follow-whole-playlist = A subscription to a playlist includes its existing videos. Choose to archive them too, or add --all to the command.
follow-whole-playlist-form = A subscription to a playlist includes its existing videos. Tick “Also archive existing videos”.
subscriptions = Subscriptions
subscriptions-newest = Newest videos
subscriptions-more = Show more
subscriptions-all = All subscriptions
subscriptions-find = Browse creators
subscriptions-add = New subscription
subscriptions-link = Link to a channel, playlist or tag
subscriptions-filter = Name or link
subscriptions-no-match = No subscription matches. Shorten or clear the filter.
subscriptions-previous = Previous
subscriptions-creator = Creator on { $site }
subscriptions-list = List on { $site }
subscriptions-search = Search in this archive
subscriptions-videos = { $n ->
    [one] { $n } video
   *[other] { $n } videos
}
completeness-videos = On the site: { $site }, gone: { $gone }. Archived: { $archived }, safe: { $safe }, waiting: { $waiting }, missing: { $missing }.
completeness-space = Space needed: about { $needed }, offered: { $offered }.
space-check-short = The list does not fit. With its { $n } videos, all copies need about { $needed }, and the members offer { $offered }. Downloads wait when the disks are full.
space-check-title = The videos do not fit
space-check-go = Add anyway
subscriptions-at-least = at least { $figure }
library-again = Resume watch history
library-rest = Pause watch history
library-clear = Clear watch history
library-paused = The watch history is paused. Videos that you watch now are not added, and their playback positions are not saved.
library-private = Only you can see your watch history. It keeps the last 1,000 videos. Clearing it also removes playback positions.
library-none = No videos yet
library-history-how = Videos that you watch appear here.
library-heart-how = Press the heart below a video to add it to your favourites.
library-later-how = Press “Watch later” on a video to add it to this list.
library-unfinished-how = Videos that you began and did not finish appear here.
library-bring = Import the watch history of another program
library-bring-file = History file
library-bring-how = history.db from FreeTube, watch-history.json from Google Takeout, or the exported ZIP file of NewPipe. Videos appear here once they are archived.
library-bring-go = Import
library-brought = Videos added to your watch history: { $n }. Those that are archived appear here.
library-brought-part = Videos added to your watch history: { $n }. Not added: { $rest }, because the history is full. Archived and recently watched videos come first.
library-brought-none = This file has no videos that are missing from your history. FreeTube writes history.db, Google Takeout watch-history.json, NewPipe a ZIP file.
library-brought-full = Your watch history is full. Remove some videos first.
library-forget = Remove from watch history
library-drop = Remove from favourites
library-not-later = Remove from “Watch later”
newer = Newer
older = Older
lists-none = No lists yet
lists-how = A list plays its videos one after the other. Create one here, or with the “List” button below a video.
list-public = Visible to everyone
list-own = Not shared
list-name-hint = List name
list-may-see = Everyone on this node can see the list
list-by = by { $by }
list-only-you = visible only to you
list-play = Play all
list-all = All your lists
list-change = Edit list
list-name = Name
list-about = Description
save = Save
list-remove = Delete the list (the videos stay)
list-empty = This list is empty
list-how = Add videos with the “List” button below them.
list-missing = This video is not available to you.
list-up = Move up: { $index }
list-down = Move down: { $index }
list-drop = Remove from the list: { $index }
house-markdown = Text in Markdown. Leave empty for the default text.
house-leave = Cancel
house-write = Edit this page

## Creator

creator-on = on { $site }
creator-there = page on the original site
creator-about = About this creator
creator-earlier = Earlier names:
creator-accounts = Other accounts:
corrections = Corrections
corrections-of = Corrections of { $group }
corrections-how = To add a correction, open the page of a tag, a creator or a video.
corrections-none = This page has no corrections.
correct-tag = Merge with another tag
correct-tag-field = Tag to show instead
correct-creator = Merge with another creator
correct-creator-field = Link to the other creator's page in this archive
correct-title = Correct the title
correction-group = Group
correction-effect = The change reaches all members and mirrors, and can be undone. The site's data stays searchable.
correction-undo = Undo
correction-shown-as = Shown as
correction-tag = Tag
correction-creator = Creator
correction-bad-creator = Could not read the creator. Paste the link of a creator's page in this archive, or enter the site and the ID, such as niconico/12.
correction-same-twice = A tag or creator cannot be merged with itself. Enter another one.

## Archive

rest-until = Paused until { $time }.
rest-until-said = Paused.
rest-what = No new downloads or encoding. Work that is already running may finish. Videos stay available.
rest-what-hours = The quiet hours from the settings apply now. No new downloads or encoding. Videos stay available.
rest-until-month = Paused until next month.
rest-what-month = The monthly data limit from the settings is reached. No new downloads or encoding. Other nodes get only videos that someone is watching. Videos stay available here.
rest-end = Resume now
rest-for = Need the bandwidth or the computer yourself?
rest-hours = { $n ->
    [one] for 1 hour
   *[other] for { $n } hours
}
rest-long = until I resume
rest-begin = Pause
downloads-all = All
downloads-active = Active
downloads-approval = Waiting for approval
downloads-problems = Problems
downloads-bad-filter = This filter does not exist. Open the Downloads page and choose a filter.
downloads-counting = The videos are not counted yet. Reload the page in a moment.
downloads-failed-count = { $n ->
    [one] { $n } download or import has a problem.
   *[other] { $n } downloads or imports have problems.
}
downloads-approval-count = { $n ->
    [one] { $n } item waits for approval.
   *[other] { $n } items wait for approval.
}
downloads-active-count = { $n ->
    [one] { $n } download or import is not finished yet.
   *[other] { $n } downloads or imports are not finished yet.
}
downloads-background = The node has videos to copy, check or encode.
downloads-some-missing = Some videos are missing. The node keeps looking for copies.
downloads-idle = Nothing is being downloaded.
downloads-missing-closed = Only trusted accounts can see missing videos. Log in, or ask this node's admin.
downloads-pause = Pause all downloads
downloads-decisions = Earlier approvals and rejections
downloads-none = No downloads yet
downloads-no-match = No download matches this filter.
downloads-steps = Running and waiting steps
did-rest = paused the node
did-rest-end = resumed the node
archive-hint = Paste a link: video, channel, playlist, tag or search
archive-group = Visible to
archive-options = Options
adding = Add
adding-link = Link
adding-link-or-code = Link or code
adding-files = Files
adding-folder = Server folder
adding-label-admin = Link, ticket, reply code or node address
adding-login = <a href="/login?next={ $next }">Log in</a> with an account to add videos.
adding-admins-only = Only admins can use tickets, reply codes, node addresses and server folders. Send this text to the node's admin.
adding-suggested = Your link was sent to the moderators
adding-counts = Archived: { $done } of { $all }. Failed: { $failed }.
adding-ends-filters = This link is already archived with only its details, or with a filter for the title, number, height or size of its videos. Adding it with these options ends that filter for all members.
adding-details = Show details
adding-all-links = Show all { $n } downloads
adding-refresh = Refresh
adding-connected = The two nodes are connected.
adding-connecting = Not connected yet. This node keeps trying. Check that the other node is running and reachable.
adding-import-continues = You can close the browser. The import continues automatically, also after a restart of the node. Downloads shows its progress.
adding-import-again = Import the folder again to add new files or retry failed ones. Nothing is imported twice.
adding-path = Folder on the node's computer
adding-open = Open
adding-parent = Parent folder
adding-content = Video and audio files, with those in subfolders: { $files }.
adding-content-partial = Video and audio files: at least { $files }. An import also includes the subfolders that were not counted.
adding-more-folders = The list is shortened. Type a path to open another subfolder.
adding-in-place = Use in place
adding-in-place-help = Needs almost no disk space. The node never changes the files. You can move them within imported folders, but do not delete them.
adding-copy = Copy into the archive
adding-copy-help = Needs as much disk space as the files. The archive then no longer depends on this folder.
adding-delete-copies = Use in place, and delete the node's copies
adding-delete-copies-help = Frees the disk space of the videos that the node has copied earlier. Afterwards this node has them only in this folder, so do not delete the files or format their card.
adding-keep-audiences = { $audience } (new videos only)
adding-free = Free: { $size }.
adding-storage-missing = Choose whether to use the files in place or to copy them.
adding-audience-help = Check the folder for home videos before you share it. Encrypted copies can protect videos that you do not share.
adding-secret-link = A watch history or a link with a secret, such as a paid feed, does not enter the preselected group. Its new videos stay on this node. To publish one, open More > Visible to on its page.
adding-visible-to = New videos are visible to: { $audience }.
adding-later = Later files in this folder
adding-later-yes = Import them automatically, for the same audience
adding-later-no = Do not import them
adding-later-said = Files that appear in the folder later are imported for the same audience. Settings lists the folders under Storage.
adding-narrower = These folders and files were imported earlier, and get no wider audience than they have: { $folders }
adding-import = Import “{ $name }”
adding-folder-start = Open the folder with your videos. With Docker, mount it into the container first.
adding-folder-own = This folder holds the node's own data, so it cannot be opened or imported. Choose another folder.
adding-folder-above-own = This folder contains the node's data folder, so it cannot be imported as a whole. Open a subfolder.
adding-folder-missing = The node's computer has no such folder. Check the path. With Docker, mount the folder into the container first.
adding-folder-denied = The node may not read this folder. Give read permission to the user that runs the node.
adding-folder-unreadable = Could not read this folder: { $why }
apps-title = Archive from other sites and apps
apps-desktop = <b>Desktop browser:</b> drag this button to the bookmarks bar. On the page of a video, click the bookmark to open this page with the link. A click on the button copies the address for a new bookmark.
apps-bookmark = Archive on { $node }
apps-phone = <b>Android phone:</b> open this page in Chrome, Edge or Samsung Internet. Choose “Install app” or “Add to Home screen” in the browser's menu. Horahora then appears in the share menu of other apps.
apps-https = <b>Android phone:</b> sharing links from other apps needs HTTPS, but this page was opened without it.
apps-https-ask = Ask this node's admin to set it up.
apps-https-steps =
    <p>To set up HTTPS on this node's computer:</p>
    <ol><li>Get a host name, such as <code>videos.example.org</code>, that points to the computer.</li>
    <li>Start the node with <code>--hosts videos.example.org</code>.</li>
    <li>Install the reverse proxy Caddy and run <code>caddy reverse-proxy --from videos.example.org --to { $local }</code>. It gets a certificate automatically.</li>
    <li>Open <code>https://videos.example.org/archive</code> on the phone and continue there.</li></ol>
    <p><code>docs/INSTALL.md</code> has the settings for nginx.</p>
request = Download
request-import = Import
request-wanted = Options
request-remove-why = Downloads that have not started are cancelled. Archived videos stay. This applies to the whole group.
request-remove-import-why = The import ends and leaves the list, and later files in its folder are no longer imported. Archived videos and your files stay.
request-left-out = Not archived, or archived with a fault
request-missing = { $all ->
    [one] The video could not be archived
   *[other] { $n } of { $all } videos could not be archived
}
request-missing-more = and { $n } more
request-skipped = { $n ->
    [one] 1 video was skipped: a rule excludes it, or it is already archived.
   *[other] { $n } videos were skipped: a rule excludes them, or they are already archived.
}
find-title = Copies on other nodes
wanted-title = Missing videos
wanted-about = The sites of these videos no longer offer them, and this node has no copy.
wanted-empty = No videos are missing. To look for a deleted video, add its link.
wanted-since = Missing since { $date }
wanted-looked = Last lookup: { $when }
wanted-remove = Stop looking
public-wanted-title = Missing videos
public-wanted-about = { $n ->
    [one] This archive is looking for 1 video. If you have a copy, you can help.
   *[other] This archive is looking for { $n } videos. If you have a copy of one, you can help.
}
public-wanted-empty = This archive is not looking for any videos.
public-wanted-deleted = The original site deleted this video before it was archived.
public-wanted-lost = This video was archived, but all its copies were lost.
public-wanted-no-file = Only the details of this video were found.
public-wanted-have = I have this file
public-wanted-link = Open the original link
lone-info-offer = { $n ->
    [one] The import found only the info.json of 1 video. You can add it to the missing videos, with its details. The node archives it if its site still has it.
   *[other] The import found only the info.json of { $n } videos. You can add them to the missing videos, with their details. The node archives those that their sites still have.
}
lone-info-not-public = { $n ->
    [one] 1 video is not known to have been public, so a public group does not get it.
   *[other] { $n } videos are not known to have been public, so a public group does not get them.
}
lone-info-audience = Visible to
lone-info-add = Add to the missing videos
lone-info-added = Added to the missing videos: { $n }.
lone-info-skipped = Skipped as archived, deleted or rejected: { $n }.
wanted-news = There is news about missing videos.
wanted-recovered = Recovered:
wanted-offered = Copy offered:
wanted-mark-read = Mark as read
wanted-notice = { $name }: missing videos were found
wanted-notice-recovered = Recovered: { $title }
wanted-notice-offered = Another node offers a copy: { $title }
find-look = Look for copies
find-offer = { $n ->
    [one] 1 node has it: watch or keep a copy
   *[other] { $n } nodes have it: watch or keep a copy
}
find-some = { $n ->
    [one] 1 node has a copy. Last lookup: { $when }.
   *[other] { $n } nodes have a copy. Last lookup: { $when }.
}
find-none = No copy was found. Nodes that are offline may have one, so try again later. Last lookup: { $when }.
find-none-private = No copy was found in the groups of this video. Other nodes were not asked. Last lookup: { $when }.
find-not-here = This node cannot play this video.
find-working = This video is being archived.
find-progress = Show the progress
find-watch = Watch
find-keep-requests = Keeping a copy also adds a download. It is visible to { $audience }.
find-request-waits = The download of this video is still waiting. See the Downloads page, and keep the copy again later.
list-check-title = Check a list for missing videos
list-check-history = Check your watch history
list-check-of-history = Your watch history will be checked, including imported videos that are not archived.
list-check-of-list = The list that you chose will be checked.
list-check-reveals = The original sites learn which videos you check. Other nodes learn which of them are gone. Nothing is archived yet. Only you see the result, which replaces your last one.
list-check-start = Check videos
list-check-result = Your last check
list-check-reading = Reading the list.
list-check-progress = Checked: { $done } of { $all }. You can leave this page.
list-check-recovering = Adding the videos. Remaining: { $n }.
list-check-cancelled = Cancelled. The results so far are below.
list-check-interrupted = The node stopped before the work was done. You can continue below.
list-check-done = The check has ended. It began { $when }.
list-check-summary = Checked: { $done } of { $all }. Gone from the site: { $gone }. Recoverable: { $n }.
list-check-truncated = The list is too long. A check covers at most { $n } videos.
list-check-problem = Last error:
list-check-plan = Copies to take: { $n }, of which unverified: { $unverified }. Videos without a copy, which are listed as missing: { $rest }.
list-check-group = Audience
list-check-group-hint = This audience sees the downloads and the videos. Other accounts on this node also see them.
list-check-recover = Recover videos
list-check-cancel = Cancel
list-check-resume = Check the rest
list-check-delete = Delete result
list-check-requested = { $title } (added)
list-check-recoverable = Gone, a trusted node has a copy
list-check-unverified = Gone, a stranger has an unverified copy
list-check-no-copy = Gone, no copy found
list-check-gone-archived = Gone, already archived
list-check-not-checked = Not checked: not reached yet, or no clear response from the site
list-check-archived = Archived, so the site was not asked
list-check-on-site = On the site
list-check-empty = This list has no videos. Choose another list.
list-check-running = Your check is still running. Wait for it, or cancel it.
list-check-busy = Too many checks are running on this node. Try again later.
list-check-none = You have no check. Start one first.
list-check-no-account = This list belongs to an account. Log in with your account.
find-keep = Keep a copy
find-archive = Archive this video
find-try-site = Try the original site again
find-problem = Could not get the video.
find-trusted = Trusted
find-unverified = Unverified
find-unverified-why = This copy comes from an unknown node. It may be a different or altered video, so watch it first.
find-donated-why = This copy comes from a donated file, not from the original site. It may differ from the original, so watch it first.
find-independent = { $n } nodes report separate downloads with identical original files. This is no proof: one person can run several nodes.
find-watch-title = Unverified copy: { $title }
find-private = This video or its download is not public.
find-nobody = No other node was asked for a copy.
wanted-not-asked = Strangers were not asked
open-network-off = This node is not in the open network, so lookups reach only the nodes that it knows.
open-network-alone = This node has not found another node in the open network yet.
open-network-review = This node joins the open network after an admin has reviewed its public videos.
open-network-join = Join the open network and look
setup-open-network = Join the open network to find deleted videos
setting-open-network = Join the open network
setting-open-network-help = Strangers see this node's IP address and name, its public videos and groups, and the videos that it looks for. The node uses the BitTorrent DHT without a proxy, and opens its port on the router.
find-reveals = A lookup shows the video's ID and this node's address to other nodes, including unknown ones. It can take a minute.
find-ask-admin = Only trusted accounts can look for copies. Ask the node's admin.
find-not-requested = Nobody has added this video on this node. Archive its link first.
find-removed = This video was deleted or blocked on this node.
find-busy = This video is being archived now. Try again when that has ended.
find-unknown-copy = The last lookup did not find this copy. Look for copies again.
watch-unverified = Unverified copy: this video comes from an unknown node, not from the original site. It may differ from the original.
find-web-title = Web archives
find-web-search = Search web archives
find-web-reveals = The node searches the Wayback Machine and uploads on archive.org, and stores what it finds. archive.org learns the video's ID and this node's address.
find-web-miss = This video was not in the web archives on { $date }.
watch-from-wayback = This copy comes from the Wayback Machine.
watch-from-item = Unverified copy: this video comes from archive.org, where anybody can upload. It may differ from the original.
watch-open-web-archive = Open the source
step-upload = Upload the file if you have it, with the video's ID in its name
step-cookies = Add cookies
step-proxy = Set a proxy
step-review = Review
step-options = Change the options
request-left-out-more = { $n ->
    [one] 1 more is not listed.
   *[other] { $n } more are not listed.
}
request-videos = Videos
request-order = in the order in which they were found
request-none = No videos yet
request-none-why = The node is reading the link. Videos appear here as soon as they are found.
request-filtered = Left out by filters
request-filtered-count = Left out by filters: { $n }
request-filtered-none = The filters of this download leave out no videos.
request-all-videos = All videos
request-take = Download anyway
request-more = More videos
request-origin = original page
request-of = of { $title }
request-decide = Review
request-want = Add for me too
request-resume = Resume
request-pause = Pause
request-change = Edit
wish-follow = Subscribe: also archive new videos
wish-comments = Also archive the comments below the videos
wish-words = Details and comments only, no video
wish-newest = Newest videos only (number)
wish-all = all videos
wish-since = Published since
wish-title = Keywords in the title
wish-any = any
wish-without-tags = Tags to leave out
wish-none = none
wish-min-length = Minimum length (min:sec)
wish-max-length = Maximum length (min:sec)
wish-filters-help = A minus leaves out a keyword, as in “piano -live”. Separate tags with commas.
filter-lengths-crossed = The minimum length cannot be greater than the maximum length. Change one of them.
filter-preview = Preview
filter-preview-count = Kept: { $kept } of the first { $all }. Nothing is saved yet.
filter-preview-undecided = The list gives no tags or no length for { $n } of them. The node checks these videos again before their download.
filter-preview-empty = No videos are known for this link yet, so there is no preview.
filter-preview-kept = First videos that are kept
filter-preview-left-out = First videos that are left out
wish-height = Maximum height (pixels)
wish-best = best
wish-size = Maximum size (MB per video)
wish-priority = Priority
wish-usual = normal
wish-high = high: before other downloads
wish-low = low: after other downloads

## Upload

upload-what = Choose videos or audio together with their subtitles, such as Film.mp4 and Film.en.srt. Keep this page open during the upload.
upload-visible-to = Visible to: { $audience }
upload-waits = A moderator must approve it before others can see it.
upload-closed = <b>You cannot upload files to this node.</b> Its admin can change that.
upload-login = <b>Log in to upload files.</b> <a href="/login?next=/add">Log in</a>
upload-panel = Upload files
upload-close = Close
upload-all = Progress of all files
upload-cancel = Cancel the upload of { $file }
upload-edit = Edit details
upload-keep = Keep the current one
upload-forget = Remove from this list
upload-not-taken = { $file } was not uploaded: { $why }
upload-choose = Choose files
upload-drop = , or drop them on any page
upload-kinds = MP4, MKV, WebM, MOV, MP3 and every other format that yt-dlp saves; up to 64 GiB
upload-title = Title
upload-description = Description
upload-tags = Tags (separated by commas)
upload-thumbnail = Thumbnail
upload-picture = Your own image (optional)
upload-go = Upload
upload-sent = Your uploads
upload-sent-why = archived files leave this list after 30 days
remove = Remove

## Set-up, sites, settings, users

setup = Set up this node
setup-lede = Three short steps. You can change everything later.
setup-you = Your account
setup-you-why = This is the admin account. Use it to log in from any device. No email address needed.
setup-your-name = Your name
fixed = Set when the node was started, so it cannot be changed here.
people-accounts-are = Who can sign up
people-invited = People with an invitation<small>You send them a link.</small>
people-open = Anyone<small>Without an invitation, an account sees only public videos, until you set its role.</small>
people-visitors = Let visitors watch<small>People without an account then see all public videos of this node, with their comments. They never see any other video.</small>
people-visitors-no-adult = Adult videos are hidden from visitors. You can change that in the settings.
people-visitors-see-adult = Visitors also see adult videos. You can hide them in the settings.
setup-space = Disk space
setup-disk = The data folder is on a disk with { $disk }.
setup-total-hint = Applies to all videos and everything else in the node's data folder. At the limit, new downloads wait. For example 500 or 1.5 TB. Empty: no limit.
ticket = Ticket
setup-go = Finish set-up
setup-restore = Did your disk fail? <a href="/setup/restore">Restore your node</a> instead.
setup-friends-later = After the set-up, create a public archive or a private group on the Groups page, or enter a ticket to join one.
setup-in-groups = This node stays in its groups: { $names }. With either choice, each group keeps its audience, also for its new downloads.
restore-title = Restore a node
restore-about = This new node becomes your old one, with its accounts and groups. Use the recovery phrase with another member or with the surviving folder “blobs”, or use a backup file.
restore-folder = Surviving folder (optional)
restore-folder-hint = The whole path of your old node's folder “blobs”, or of a friend's copy of your encrypted videos. Leave empty if “blobs” is already in this node's data folder.
restore-searching = Looking for your node's data. Other members respond within about a minute, and a large folder takes longer.
restore-blobs-found = Your node's data was found
restore-next-blobs = After the restart, log in with your old account. The node stores its videos in { $folder }, so that folder must stay in its place. It adds later changes and missing videos when other members connect.
restore-carried = The node reads the encrypted copies in { $folder }, so keep that folder until all videos are back.
restore-without-friends = No other member has sent a backup, so this restore uses only the folder.
restore-no-source = This node's data folder has no data of your old node. Enter another member's ticket or address, or the path of the surviving folder “blobs”.
restore-other-node = This recovery phrase or backup does not belong to the node that used { $folder }. Nothing was changed. Check it, or restore without that folder.
restore-no-data = { $folder } is not a node's folder “blobs”, and has no encrypted copies for this recovery phrase. Check the path, the rights to read it, and the phrase.
restore-read-only = The node needs to write to { $folder }. Give it that right, or copy the folder into the data folder.
restore-occupied = { $folder } is a mounted disk or has data, so another folder cannot take its place. Copy the other folder into it, and leave the path empty.
restore-damaged = Could not restore the node from { $folder } alone ({ $why }). Also enter another member's ticket or address, or use a backup file.
restore-unavailable = A friend's node responds, but cannot read its encrypted copies now. Ask your friend to check its disk, and try again.
restore-phrase = The 24 words
restore-friend = Ticket or node address of another member
restore-friend-hint = Their node must be on. Any new ticket from “Invite a member” works. Leave empty if their node is on your home network.
restore-search = Find my backup
restore-upload = Upload backup
restore-unpacking = Unpacking the backup. A large one takes a few minutes.
restore-found = Backup of { $date } found
restore-unpacked = The backup is ready
restore-next = After the restart, log in with your old account. The node then copies its videos back from other members. Videos without a plain or encrypted copy at another member do not return. If another member who is offline has later changes, the node adds them and restarts once more.
restore-old-node = The old node must stay off for good. Other nodes reject two computers with the same key.
restore-confirm = Restore and restart
restore-cancel = Discard
restore-has-data = This node already has accounts, groups or videos, so a backup cannot replace it. Install a node with an empty data folder.
restore-busy = Another backup is being prepared. Wait for its result.
restore-bad-word = Word { $n }, “{ $word }”, is misspelt. Compare it with your written phrase.
restore-bad-phrase = The recovery phrase is not valid. Check for missing or swapped words. Words entered: { $n } of 24.
health-restored-videos = Restored videos
restore-copies-title = Restore from encrypted copies
restore-copies-about = Use this after a theft, or with a disk that has a copy of your friend's folder. Without a folder, your friend must first release the copies to this node. Videos return as Household or Only me.
restore-copies-phrase = The 24 words of the lost node
restore-copies-folder = Folder with the copies (optional)
restore-copies-start = Restore videos
restore-copies-close = Close summary
restore-copies-running = Videos are being restored from encrypted copies
restore-copies-done = The restore is complete
restore-copies-paused = The restore is waiting for friends
restore-copies-incomplete = The restore has ended, but videos are missing
restore-copies-searching = Looking for the copies. Without a folder, the friend's node must be connected. After a theft, it must have released them to this node.
restore-copies-restored = Videos restored: { $n }.
restore-copies-waiting = Videos still to come: { $n } ({ $size }). The restore continues whenever the friend or the folder is available.
restore-copies-space = The data folder lacks { $size } for them. Free some space, or send videos back to their own disk in Settings under Storage.
restore-copies-awaited = Waiting for these friends, who may have videos or later changes: { $list }.
restore-copies-groups = The videos of these groups are missing until a member sends them: { $list }. If this node was removed from a group meanwhile, an admin of that group must run `horahora group role { $node } member`.
restore-copies-damaged = Their intact parts are in these files, which may play with gaps. Copy them elsewhere: { $list }
restore-copies-unreadable = Copies that could not be read: { $n }. Use another friend or folder, or import the files again.
restore-copies-no-copy = Videos without a copy so far: { $n }. Another friend may have them. Otherwise import their files again.
restore-copies-earlier = Videos with only an earlier version: { $n }. Their files changed after the last copy. Check who may see them, and import the new files if you have them.
restore-copies-deleted = Deleted videos that stay deleted: { $n }.
restore-copies-undeleted = Deleted videos that return as Only me, because a thief may have deleted them: { $n }.
restore-copies-no-folder = This folder has no encrypted copies for this recovery phrase. Check the phrase, and choose the folder that your friend copied.
restore-copies-unfinished = Videos are still being restored. Wait for them, or delete them first.
restore-bad-friend = Enter another member's complete ticket, which begins with hh1, or the address of their node.
restore-own-ticket = This ticket or address leads to your lost node. Ask another member for a new ticket from their node, or for its address.
restore-frozen = A friend has frozen your key, because a thief may have it. After a theft, set up this node as a new one, and have the copies released to it. Otherwise ask your friend to unfreeze them.
restore-too-large = The disk has too little free space for this file.
restore-not-found = No reachable node has a backup for this phrase. Check that the member's node is on, or try another member's ticket.
restore-failed = Could not use the backup ({ $why }). Nothing was changed. A backup file is the complete .tar.gz file from Horahora.
people-closed = No one<small>Existing accounts stay.</small>
people = People
people-count = Accounts on this node: <b>{ $n }</b>.
people-anybody = Anyone can watch public videos.
people-only = You need an account to watch from another computer.
people-link = <b>Send this link to the person you invite.</b> It is shown only once.
people-link-closed = <b>Only this computer can open the link now.</b> To let others in, change <a href="/settings?section=remote">Web interface address</a> to <code>0.0.0.0:8080</code> and restart the node. Then create a new link.
people-code = Code for the Sign up page:
people-accounts = Accounts
people-nobody = No accounts yet. <a href="/sign-up">Create your own account</a>, or invite someone.
people-you = you
people-since = since { $since }
people-sees = { $n ->
    [one] sees { $n } video
   *[other] sees { $n } videos
}
people-locked = locked: { $reason }
people-rank-of = Role of { $name }
people-set = Change
people-set-what = the role of { $name }
people-let-in = Unlock
people-lock-hint = Reason (shown to the user)
people-lock = Lock
people-new-password = New password
people-new-hint = New password
people-password-set = The new password is set.
people-set-it = Set password
people-who = Choose who can sign up, watch and upload
people-local = Without an account, only public videos can be watched, and only if visitors are allowed. That also holds on the node's own computer. The group's page under Groups shows whether viewers see the other videos.
people-search-engines = Let search engines list the archive<small>They then get a sitemap of the videos that visitors see. Previews in chats work without this.</small>
people-files = Who can upload files
people-files-all = everyone; viewers need approval
people-files-trusted = trusted accounts
people-files-admins = admins only
people-invite = Invite a person
people-no-links = No share links yet.
people-sign-up-closed = Invitations do not work while sign-up is closed. Allow them under <a href="#access">Access</a>.
people-invitation = Open invitation
people-invite-why = You get a link to send, for example to a family member. Viewers also see your personal videos, except those set to “Only me”.
people-left = { $uses } left, valid until { $until }
people-hide-adult = Hide adult videos
people-show-adult = Show adult videos
people-no-adult = no adult videos
people-uninvited = not invited: only public videos until you set a role
people-rank = Role
people-rank-choose = Choose a role
people-uses = Number of people
people-make-code = Create invitation
sites = Sites
sites-why = This node limits its requests to each site. If a site blocks this node, or the limit for today is reached, other members of the group continue.
sites-resume = Resume now
sites-forget = Delete cookies
sites-try = Test a link
sites-try-why = Opens the link with this node's cookies and proxy, without downloading the video. To check the cookies, use a video that only logged-in users can see.
sites-try-go = Test
sites-cookies = Account cookies
sites-cookies-why = Some videos are visible only to users who are logged in to the site. Log in there with a browser, export its cookies with an extension that writes <code>cookies.txt</code>, and paste the file here. The cookies stay on this node, and only yt-dlp reads them.
sites-file = Content of the cookies file
sites-keep = Save cookies
settings-where = The settings are stored in <code>{ $file }</code>, which you can also edit by hand.
settings-pages = Edit the pages <a href="/pages/about?edit=1">About</a>, <a href="/pages/terms?edit=1">Terms</a> and <a href="/pages/privacy?edit=1">Privacy</a>.
settings-general = General
settings-storage = Storage
settings-remote = Remote access
settings-advanced = Advanced
settings-logs = Logs
settings-more = More options
settings-state-private = This node is “{ $name }”. Outside its groups, new videos are not public by default.
settings-state-public = This node is “{ $name }”. Everybody may see new videos that are public on their site.
settings-state-all-public = This node is “{ $name }”. Everybody may see new videos, including uploads.
settings-state-no-limit = No storage limit.
settings-state-measuring = The space in use is being measured.
settings-state-sites = Cookies, proxy and limits. Sites in use: { $used }. Paused: { $paused }.
settings-state-local = Only this computer can open the node directly.
settings-state-network = Devices on your network can open the node by this computer's name or IP address.
settings-state-advanced = Bandwidth, quiet hours, encoding and connections. Changed settings: { $n }.
settings-state-logs = Messages of the node, and actions of admins and moderators.
settings-saved = <b>Saved and applied.</b>
settings-written = <b>Saved.</b>
settings-waits = <b>Restart the node</b> to apply: { $keys }. This takes a few seconds. The current work continues afterwards.
settings-restart-now = Restart now
settings-restart = Restart the node
cleanup-title = Clean-up rules
cleanup-why = Delete this node's copies of videos automatically. Copies on other nodes stay. Always kept: videos with “Keep a copy here”, favourites, videos in lists or Watch later, unfinished videos, and copies for groups. The moderation log shows each deletion with its reason.
cleanup-off = Off
cleanup-watched = Delete watched videos after (days)
cleanup-watched-help = Counts from the last time that somebody watched the video. It must have been watched to the end. Empty: never.
cleanup-newest = Keep only the newest videos of each subscribed channel, playlist or tag (number)
cleanup-newest-help = For example 50. Older ones are deleted. Empty: keep all.
cleanup-unwatched = Delete videos that nobody watched for (days)
cleanup-unwatched-help = Only videos that other members of your groups have. For example 365. Empty: never.
cleanup-last = Also delete videos that no other node has
cleanup-last-help = Applies to the first two rules. The node first checks that the original site offers the video in the same length.
cleanup-gone = Also delete videos that are no longer on their original site
cleanup-gone-help = Includes uploads and imported files.
cleanup-preview = Show what would be deleted
cleanup-turn-on = Turn on these rules
cleanup-turn-off = Turn off all rules
cleanup-turned-on = The clean-up rules are on. The deletions appear in the moderation log.
cleanup-turned-off = The clean-up rules are off.
cleanup-is-on = These rules are on.
cleanup-wrong = Enter a whole number for at least one rule, for example 30. Nothing was changed.
cleanup-none = No videos match now. The rules apply as soon as videos match.
cleanup-some =
    { $n ->
        [one] These rules would delete 1 video ({ $size }) now.
       *[other] These rules would delete { $n } videos ({ $size }) now.
    }
cleanup-more =
    { $n ->
        [one] And 1 more.
       *[other] And { $n } more.
    }
cleanup-kept-wanted =
    { $n ->
        [one] 1 matching video stays, because a user wants to keep it.
       *[other] { $n } matching videos stay, because users want to keep them.
    }
cleanup-kept-group =
    { $n ->
        [one] 1 matching video stays, because this node keeps it for a group.
       *[other] { $n } matching videos stay, because this node keeps them for a group.
    }
cleanup-kept-last =
    { $n ->
        [one] 1 matching video stays, because no other node has it.
       *[other] { $n } matching videos stay, because no other node has them.
    }
cleanup-kept-gone =
    { $n ->
        [one] 1 matching video stays, because it cannot be downloaded again.
       *[other] { $n } matching videos stay, because they cannot be downloaded again.
    }
cleanup-why-watched =
    { $n ->
        [0] watched today
        [one] watched 1 day ago
       *[other] watched { $n } days ago
    }
cleanup-why-older =
    { $n ->
        [one] not the newest video of { $source }
       *[other] not among the newest { $n } videos of { $source }
    }
cleanup-why-unwatched =
    { $n ->
        [one] not watched for 1 day
       *[other] not watched for { $n } days
    }
settings-wrong =
    { $n ->
        [one] Nothing was saved. Correct the marked setting below.
       *[other] Nothing was saved. Correct the { $n } marked settings below.
    }
settings-notice-failed = <b>Saved.</b> The test notification was not sent. The reason is shown at “Notifications”.
settings-usage = In use now: { $used } of { $most }.
settings-usage-full = The limit is reached: { $used } of { $most } are in use. New downloads wait. Delete videos or raise the limit.

## Nodes

request-in = , in
nodes-login = <b>Only an admin can invite members or join groups.</b> <code>horahora login</code> prints a login link for the admin.
friends = Groups
friends-trouble = Help with connecting
friends-group-name = { $name } and friends
friends-group-short-name = Friends
friends-enter-code = Enter a code
friends-partly = Partly connected
friends-absent-rest = A member's copies no longer count after three days offline. Ask the member to start their node.
friends-online = Other members online: { $online } of { $n }.
friends-none = No other members yet.
friends-none-why = A group's members keep copies of its videos, so the videos survive if your disk fails.
friends-limited-word = Limited view
friends-limited = This page shows you only public groups.
friends-limited-rest = Trusted accounts also see private groups.
friends-following-word = Following
friends-following = Groups that you follow: { $n }.
friends-following-rest = They keep no copies of your own videos. For that, create or join a group.
friends-name = Group or member
friends-stores-mine = They store for you
friends-stores-theirs = You store for them
friends-counted = Encrypted copies are included. A group's videos count on both sides.
friends-at-least = At least { $amount }
friends-former = No common private group
friends-forked = { $name } has a conflicting history.
friends-private-group = Private group, { $members }
friends-public-group = Public group, { $members }
friends-reported = { $progress }, by its own report
group-invite = Invite a member
group-invite-here = Invite to this group
group-into = to { $name }
group-alone = No other members yet. A node appears in this list after entering a ticket.
group-read = Visible to
group-read-members = members only; removed members cannot read anything new
group-read-all = everyone; other nodes can follow the group
group-viewers = Viewers
group-cookies-own = Your cookies serve only your own downloads
group-cookies-lent = This node lends its cookies to the group.
group-cookies-effect = With your cookies, members can add paid and age-restricted videos. They never get your lists or videos that are private on the original site.
group-cookies-public = The group is public, so everybody could then watch these videos.
group-cookies-lend = Lend cookies
group-cookies-stop = Stop lending
group-cookies-no-member = This node is not a member of the group, so it cannot lend its cookies.
group-progress = Progress
group-progress-more = Further subscriptions: { $n }
group-progress-help = Help to keep these videos
group-progress-how = You need a node: a Linux computer or NAS that runs Horahora. Log in as its admin, and copy this link.
group-progress-no-link = This node has no address for a follow link yet. Try again later.
group-progress-summary = { $videos }. Members: { $n }.
group-progress-about = This public group keeps videos together, with the peer-to-peer archive Horahora.
group-progress-search = Search this group
group-progress-all = Show all videos
group-progress-closed = You cannot watch the group's videos at this address. Follow the group with your own node, or send this link to your node's admin.
group-progress-watch = Watch on your node
group-progress-watch-how = Paste the link into “Add”, and choose “Follow group”. Your node then lists and plays the group's videos.
group-progress-space-how = Paste the link into “Add”, and enter a size. Your node then stores and publicly serves the most endangered videos.
group-progress-mirror = Mirror the group
group-progress-mirror-how = A mirror keeps the videos in your own group, even if this group disappears. Open your group on the Groups page, choose “Mirror another group”, and paste the link.
archives-title = Archives on this node
archive-lists = Lists
archive-popular = Popular on their original site
archive-contact = Contact:
archive-contact-node = About this node
archive-missing = Find a missing video
archive-missing-how = Missing videos: { $n }. You may have one of them on an old disk.
archive-catalogue = Open the catalogue
archive-catalogue-how = The catalogue has the details and file addresses of all videos. You can read it without Horahora. This link gives the first 200 or so; for the next ones, add “?after=” and the last ID to its address.
archive-progress = Show the progress of this archive
group-about-title = Description and contact
group-about-description = Description
group-about-description-help = Visitors read this text at the top of the group's page, also on followers and mirrors. Web addresses become links.
group-about-contact = Contact
group-about-contact-help = An email or web address for creators and helpers. It is public, and stands beside each video.
group-about-mirror = This group is a mirror. Visitors see the name and the description of { $name }, with your contact.
group-about-refused = A private group cannot have a description or a contact, because visitors never see its page.
group-viewers-yes = Everybody with an account on this node sees the videos.
group-viewers-no = Viewers on this node do not see the videos. Trusted accounts do.
group-viewers-refused = Only trusted accounts see the videos. An admin of the group can change this.
group-viewers-public = This choice exists only for private groups.
group-viewers-open-here = Allow on this node
group-viewers-close-here = Exclude on this node
group-viewers-open = Allow on all nodes
group-viewers-close = Exclude on all nodes
group-approve = Approval before download
group-tickets = Who can invite
group-tickets-all = admins and members
group-tickets-admins = admins only
group-only-admins = Allow only admins to invite
charter-who = Decisions
charter-admins = The admins. Their approvals, rejections and blocks apply on all members, and members change only their own downloads.
charter-all = All members. Each can change any download, and each node decides about its own blocks.
charter-begin = Let the admins decide
charter-begin-effect = Only admins can then invite. Their verdicts and shared blocks apply on all members, including earlier ones.
charter-end = Let all members decide
charter-takedowns = Admins' blocks
charter-applied = They apply on this node. No data is deleted.
charter-ignored = This node ignores them, and still shows and sends those videos.
charter-ignore = Ignore them on this node
charter-apply = Apply them on this node
tickets-open = Open tickets
ticket-open = Created { $ago }. { $uses } left, valid until { $until }.
revoke = Revoke
verdict-admins-only = This group needs no approvals, so only its admins can reject videos. Ask an admin, or remove your own download.
block-go = Block
block-tag = Block this tag
block-in = Block in { $group }
block-in-a-group = Block in the group
block-effect = Every member hides blocked videos, and no longer downloads, copies or counts them. Nothing is deleted, and you can undo this.
block-which-group = In which group?
block-does-not-belong = Does not belong here
block-does-not-belong-effect = Binds only this group. Mirrors keep showing their copies.
block-must-not-be-shown = Must not be shown
block-must-not-be-shown-effect = Also reaches mirrors and volunteers.
block-earlier = Videos that the group has already: { $n }. Do they go too?
block-earlier-yes = Block them too
block-earlier-no = Keep them
block-identical = Also block these other parts and identical files
block-identical-earlier = With the earlier videos, also block these other parts and identical files
block-note = Note (shown to anyone who opens a blocked video)
block-outside = Not in this group, and therefore skipped: { $n }.
block-undo = Undo the block
block-reason-needed = Choose one of the two reasons.
block-long-note = The note is too long. It can have at most { $n } bytes.
block-admins-only = Only an admin of { $group } can block its videos or undo a block. Ask an admin, or block the videos on this node.
block-no-group = This node is no admin of a group that has these videos. Ask an admin of their group, or block them on this node under People.
block-not-in-group = { $group } has none of these videos, so nothing was blocked.
curation-needs-naming = This node cannot change this. It must be a member of the group, and where admins govern, an admin must name it.
curation-needs-admin = Only an admin of the group can change this.
curation-needs-node-admin = Only an admin of this node can change this for the whole group.
curation-not-in-group = The group does not have this video. Add the video to the group first.
block-several-groups = Several groups fit: { $names }. Name one of them.
block-nothing-to-undo = These videos, creators and tags are neither blocked nor rejected, so nothing was changed.
block-still-shown = Videos that the group still shows: { $n }
block-still-shown-admin = The rejection covers new videos. Do the earlier ones go too? Members, mirrors and volunteers then hide them. Nothing is deleted.
block-still-shown-member = The rejection is saved. Only an admin of the group can remove videos that the group has already shown. Ask an admin to block them.
blocks-title = Blocks in groups
blocks-of-group = Blocks
blocks-none = Nothing is blocked or rejected.
blocks-count = Blocks and rejections in effect: { $n }.
blocks-all-videos = all videos
blocks-new-videos = new videos only
blocks-newer = Newer
blocks-older = Older
free-blocked-count = Blocked videos on this node: { $n } ({ $size }).
free-blocked-why = Their groups blocked them at least 30 days ago. They stay until you delete them.
free-blocked-go = Free this space
free-blocked-about = These videos have been blocked for at least 30 days. Their data is deleted from this node only. Your own imports, uploads and kept copies are not among them.
free-blocked-reason = Blocked in the group
free-blocked-further = Further blocked videos: { $n }. Overview offers them after this step.
free-blocked-none = This node stores no videos that have been blocked for 30 days, apart from its own imports, uploads and kept copies.
error-no-longer-blocked = The video is no longer blocked, or this node now keeps it.
request-not-own = Another member wants this download. In this group, ask an admin to change it.
group-let-members = Allow members to invite
group-bring = Add existing videos
group-bring-why = Moves this node's videos, subscriptions and open downloads to { $name }. With a private group, only videos of public groups stay public. You decide about the unshared ones next.
group-bring-go = Add them to { $name }
group-empty = <b>No video is shared with this group yet.</b> Members see only the videos that are added to it.
group-empty-follower = They appear here when a member adds them.
group-archive = Add a video
group-brought = Adding { $videos } of this node to { $name }. Members see them one by one.
group-brought-none = { $name } already has all videos of this node.
group-brought-rejected = Videos that the group has rejected, and that stay on this node: { $n }. Their pages show the reason.
group-leave = Leave
group-leave-why = This node stops working for { $name }. Videos stored here stay. You need a new ticket to rejoin.
group-leave-last-admin = This node is the last admin of { $name }. Without an admin, nobody can change roles or rules, remove members or appoint a new admin. A node that has left can never be an admin again. Make another member an admin before leaving. Admins that have long been offline do not count.
group-leave-hidden-copies =
    { $n ->
        [one] Only the departing node has the hidden copy of 1 missing video. An admin can get it back only while that node is a member.
       *[other] Only the departing node has the hidden copies of { $n } missing videos. An admin can get them back only while that node is a member.
    }
departure-anyway = Continue anyway
group-leave-go = Leave { $name }
group-members-of = Members of { $name }
member-now = Status
member-version = Version
member-change = Change
member-forked = Conflicting history
member-not-said = unknown
member-free = { $free } free
budget-change = Change budget
budget-label = Storage limit for this group (budget)
budget-hint = Limits downloads and copies together, for example 500 GB. Empty: while there is free space.
budget-bad = The budget is not a size. Enter a size such as 500 GB or 1.5 TB.
budget-not-member = This node cannot have a budget for the group, because it is not a member.
budget-used = This node stores { $used } of its budget of { $budget }.
budget-none = This node stores { $used } and has no budget, so it offers another { $room }.
budget-taken-down = Blocked videos use { $size } of that. They stay until you delete them.
budget-demand = All copies need about { $needed }, and the members offer { $offered }.
budget-demand-queue = With the waiting videos ({ $n }), all copies need about { $needed }. The members offer { $offered }.
budget-demand-unknown = The members offer { $offered }. The size of the waiting videos is unknown until the first one is stored.
budget-lacking = The group lacks about { $size }. Raise a budget, or invite another node. Downloads and copies wait while no member has space.
budget-excess = This node stores { $size } more than its budget. Copies move when other members have space for them. Imported videos and videos in use stay.
budget-mirror = Without a budget, mirrored videos get a tenth of the free space, of which { $room } are left. Set a budget to give more.
budget-todo-full = { $name } has too little disk space.
budget-todo-mirror = { $name } needs more disk space for its mirror.
budget-todo-last-copies = Delete last known copies to make space?
budget-last-copies = This node needs space for its own videos and groups. Mirrored or volunteered videos ({ $n }) take { $size }, but no node of their source has proved a copy. They stay until one does, you delete them, or you add space.
budget-show-largest = Show the largest
remedy-add-space = No member of { $name } has disk space for another copy. Raise a budget, or invite another node.
reason-group-full = No member that is online has disk space for this video. Raise a budget on the Groups page, or invite another node; the download then starts automatically.
reason-failed-elsewhere = Another member has reported this.
reason-tried-with-space = This node tries it too when it has disk space.
reason-only-details = Only the details of this video are archived.
reason-details-author = The member that archived them downloads the video if it has disk space.
reason-details-retry = Try again to download it on this node.
reason-details-gone = Its site no longer has the video.
reason-wants-no-media = This download archives only details and comments.
reason-edit-for-media = To get the videos too, edit it, or ask the member that added it.
reason-over-budget = The video takes { $size }, which is more than this node has left for the group. It waits for a member with enough disk space.
member-remove = Remove from the group
member-remove-why = Everything that { $title } has written so far stays valid. It cannot rejoin with a ticket.
member-remove-private = It gets nothing new, but keeps what it already has.
member-remove-go = Remove { $title }
member-remove-subscriptions = Also remove its subscriptions and downloads, unless another member wants them. Archived videos stay
member-remove-uploads = Also block its uploads on all members
member-remove-uploads-here = Also block its uploads on this node
member-remove-invitees = Also remove its invitees in the same way: { $names }
member-verdicts = Its approvals and rejections
member-verdicts-demoted = Its approvals and rejections, with a lower role
member-verdicts-invitees = The approvals and rejections of removed invitees
member-verdicts-stay = Keep them
member-verdicts-lapse = Let them lapse: approved videos wait again. Rejected and blocked ones are shown or downloaded, unless they need approval
member-forks = <b>{ $forked } has a conflicting history.</b> It signed two different entries with the same number. Its key may be in use on two computers, an old backup may be running, or the node may be malicious. Earlier entries stay valid. Later ones are ignored, and it can no longer invite nodes.
nodes-around = Connections
nodes-this = this node
node-link = Connection
node-sandbox = Sandbox
node-encoder = Encoder
node-id = ID
nodes-refused = Rejected from other nodes:
nodes-addresses = Addresses of this node
nodes-no-address = No address that other nodes could use is known yet.
nodes-more = { $n } more
join-pasted = { $reason } Ticket added { $since }.
join-refused = Rejected
forget = Remove
join-give-up = Cancel
group-quiet = The public group that this node started with. It has no other members, but other nodes can follow it.
node-holds-vh = Stored:
node-link-vh = Connection:
node-in-vh = receiving:
node-out-vh = sending:
ticket-for = Ticket for { $group }
ticket-qr = QR code of the ticket
ticket-send = Send this ticket to the person whom you invite, who pastes it into “Add” on their own node. { $what }
ticket-secret = Anyone with this ticket can join, so keep it secret. It is shown only once. You can create another at any time.
ticket-port-open = Your router has opened port { $port } for other nodes, which can copy your public videos but cannot reach the web interface.
ticket-local = This ticket works only on this computer, because the node listens on no network.
ticket-no-address = This ticket works only in your network, because the node could not find its public address. You can enter one in the settings.
ticket-closed = This ticket may not work outside your network, because no open port is known on your router.
ticket-carrier = This ticket may not work outside your network, because the node is behind a carrier's NAT or a second router.
ticket-reply = If the other node cannot connect, it shows a reply code. Paste that code into “Add”, or run “horahora group reply CODE”.
ticket-reply-random = Your NAT seems to choose random ports. The other node's reply code then works only over IPv6, or if that node is reachable.
ticket-review = The port stays closed until you review the videos that an earlier version made public. The home page links to the review. Then create a new ticket.
ticket-link-open = Open link
ticket-link-how = This link is a ticket for a Horahora group. Copy the whole link. Paste it into “Add” on your own node.
ticket-link-secret = Anyone with this link can join, so keep it secret.
ticket-copy = Copy ticket
ticket-done = Done
invite-role = Role
invite-member = member: shares the group's downloads and encoding
invite-follower = follower: only reads
invite-days = Valid for
invite-1 = 1 day
invite-7 = 1 week
invite-30 = 30 days
invite-366 = 1 year
invite-uses = Number of nodes that can join
invite-go = Create ticket
invite-options = More options
invite-public = You get a ticket for the public group { $name }. Everybody can see its videos.
invite-private = You get a ticket for the private group { $name }.
invite-new-group = You get a ticket for a new private group. Its members watch each other's videos and keep two copies of each.
invite-public-instead = For a public archive, first <a href="/groups">create a group</a>.
invite-person = People without a node can watch on this one: <a href="/people#invite">invite a person</a>.
invite-videos = Add my existing videos and subscriptions<small>They are added for good. Personal videos stay on this node, and a public group gets only what is public already. With a private group, only videos of public groups stay public.</small>
join = Join a group
rendezvous-use = If both nodes turn this on, they need no reply code, even after an address changes.
rendezvous-turn-on = Turn on
rendezvous-turn-off = Turn off
rendezvous-fixed = Turned on by the command line or the environment.
rendezvous-unreachable = Could not reach the BitTorrent DHT. Check the internet connection and whether a firewall blocks UDP, or use reply codes.
reply-code-title = Reply code
reply-code-for = Reply code for { $group }
reply-code-send = Send this code to the person who invited you, who pastes it into “Add”. Keep this node running. The code contains this node's IP addresses.
reply-code-send-member = Send this code to a friend, and paste that friend's code into “Add”. The code is valid for 7 days and contains this node's IP addresses.
reply-code-copy = Copy code
reply-code-hint = If two nodes cannot reach each other, exchange their reply codes to connect through both routers.
reply-code-show = Show this node's code
reply-code-isolated = No other member is connected. If their nodes are running, an address may have changed. Exchange reply codes with one member; no new ticket is needed.
reply-code-connecting = Connecting. This takes up to two minutes.
reply-code-connected = Connected.
reply-code-own-address = Could not connect: this node has no known public address. Check its internet connection or set its public address, then exchange codes again.
reply-code-other-address = Could not connect: the other node sent no public address. Its admin must check the internet connection or set a public address, then send a new code.
reply-code-ip-version = Could not connect: one node has only IPv4, the other only IPv6. Turn on the missing version in one home, or add a member that has both.
reply-code-no-response = Could not connect: the other node did not respond. Check that it is running, and send it this node's code. If that fails, a router probably picks random ports or blocks UDP. Then forward the port in one home, use IPv6 in both, or add a reachable member.
join-go = Join
make-group = Create a group
make-group-hint = Group name
make-kind = Kind of group
make-public = Public archive<small>For a community. Everybody can see, follow and mirror its videos. Only nodes with a ticket become members.</small>
make-private = Private group<small>Only members can see the group and its videos.</small>
make-has-visitors = This node is open to visitors, so they can watch the videos of this group.

## Moderation

desk-fetch = Before download
desk-reports = Reports
actor-operator = this node's admin
audit-by = by { $by }, { $when }
audit-none = No actions yet.
audit-older = Older
did-hide = blocked { $what } for viewers{ $why }
did-hide-told = blocked { $what } for viewers and shared this with other nodes{ $why }
did-show = showed { $what } again
did-show-told = showed { $what } again and shared this with other nodes
did-take-down = blocked { $what } completely{ $why }
did-take-down-told = blocked { $what } completely and shared this with other nodes{ $why }
did-hide-said = hid a comment by { $name } on { $title }{ $why }
did-why = : { $reason }
did-videos = { $n } videos
did-more = { $names } and { $n } more
did-tags-add = added the tags { $add } to { $of }
did-tags-remove = removed the tags { $remove } from { $of }
did-tags-both = changed the tags of { $of }: added { $add }, removed { $remove }
did-approve = approved { $what }{ $why }
did-refuse = rejected { $what }{ $why }
did-refuse-earlier = rejected { $what }, with the earlier videos{ $why }
did-block = blocked { $what } in { $group } ({ $reason }){ $why }
did-block-earlier = blocked { $what } in { $group }, with the earlier videos ({ $reason }){ $why }
did-unblock = undid the block of { $what } in { $group }
did-reopen = undid the decision on { $what }{ $why }
did-rules = changed the rules of { $group }
did-answer = answered the report by { $name } on { $video }{ $why }
did-delete = deleted { $title } from this node, { $size }{ $why }
did-upload-take = approved the upload “{ $title }” by { $name }
did-upload-refuse = rejected the upload “{ $title }” by { $name }{ $why }
did-donation-undo = undid the acceptance of a donated file as { $video }
did-donation-refuse = rejected a donated file for { $video }{ $why }
did-donation-accept = accepted a donated file as { $video }
did-rank = changed the role of { $name } to { $rank }
did-lock = locked the account of { $name }{ $why }
did-let-in = unlocked the account of { $name }
did-password = set a new password for { $name }
did-remove = deleted the account of { $name }
did-invite = created an invitation for the role { $rank }
did-house = changed who can sign up, watch and upload
did-people = changed an account
did-invitation = created or revoked an invitation
did-threshold = set the trust needed for shared blocklists to { $n }
did-weight = set the trust in the blocklist of { $name } to { $weight }
did-page = edited the page { $name }
did-settings = changed the settings { $keys }
did-cleanup-on = turned on clean-up rules
did-cleanup-off = turned off the clean-up rules
did-again = restarted the node
did-setup = set up this node
did-backup = downloaded a backup of the node
did-phrase-shown = viewed the recovery phrase
did-phrase-saved = marked the recovery phrase as saved
did-request = changed the download { $what }
did-look = started a check or re-encoding of { $what }
did-keep = changed whether this node keeps a copy of { $what }
did-site = changed the cookies or the pause of { $what }
did-sites = changed the cookies or the pause of a site, or tested a link
did-group = changed the group { $what }
did-groups = created or joined a group, or invited a node
did-nodes = added or removed a node
did-folder = changed the treatment of an imported folder
did-folder-scan = started a scan of imported folders
did-import = imported a folder
did-login-link = created a login link
did-else = sent the request { $what }
reports-none = No open reports
share-links = Share links
share-links-none = No share links
share-links-how = Choose Share on the page of a video or of your list.
share-link-title = Share link:
share-link-about = Anyone with the link can watch, without an account.
share-link-lifetime = Lifetime of the link
share-link-days = { $n ->
    [one] for 1 day
   *[other] for { $n } days
}
share-link-create = Create share link
share-link-revoke = Revoke
share-link-active = Active
share-link-expired = Expired
share-link-unavailable = Unavailable
share-link-until = Expires on { $date }
share-link-ended = Expired on { $date }
share-link-unavailable-why = The video or list is blocked or deleted, or the link's user can no longer share it.
share-link-list = a list
share-link-deleted-list = Deleted list
share-link-left-out = { $n ->
    [one] The link leaves out 1 video that you cannot share.
   *[other] The link leaves out { $n } videos that you cannot share.
}
share-link-no-role = Only trusted accounts can create links for people without an account. Ask the node's admin.
share-link-no-video = This video cannot have a share link while it is unfinished, blocked or deleted.
share-link-no-member = This video is not public, and another member archived it. Ask that member for a share link.
share-link-no-private = This video is not public. Ask the node's admin for a share link.
share-link-no-list = This list has no video that you can share. Add a public video first.
address-only-computer = This address works only on this computer. To reach others, an admin sets “Host name for HTTPS” or “Web interface address” in the settings. Behind a reverse proxy, use its address.
address-only-network = This address works only in this network. To reach others, an admin sets “Host name for HTTPS” in the settings. Behind a reverse proxy, use its address.
guest-ended = This link does not work
guest-ended-do = The link is incomplete, has expired or was revoked. Ask its sender for a new one.
guest-not-playable = This video cannot be played now. Try again later.
guest-from = Shared from { $name }
suggested-links = Suggested links
suggested-new = Suggest a link
suggested-about = A moderator decides whether to archive the link. Your library shows the decision.
suggested-url = Link or video ID
suggested-note = Message to the moderators (optional)
suggested-send = Suggest
suggested-one-link = Suggest one link at a time.
suggested-waiting = Waiting
suggested-approved = Approved
suggested-declined = Declined
suggested-progress = Show download
suggested-secret = This link is a watch history, or contains a secret that is not shown, such as the key of a paid feed. The preselected audience is therefore the accounts on this node.
suggested-approve = Approve and archive
suggested-decline = Decline
suggested-reason = Reason (optional)
did-share-link = created a share link for “{ $title }”
did-share-link-revoke = revoked a share link for “{ $title }”
did-suggested-approve = approved the suggested link { $link }
did-suggested-decline = declined the suggested link { $link }
error-unknown-share-link = This share link does not exist, or it no longer works.
error-many-share-links = You have 200 share links, which is the limit. Revoke one first.
error-unknown-suggested-link = This suggested link no longer waits for a decision.
error-many-suggested-links = Too many suggested links are waiting. Try again after a moderator has decided.
api-share-links = Shared and suggested links
api-share-links-about = Links for people without an account, and links that users suggest for the archive.
reports-answer-to = Answer to { $by }
reports-answer-hint = Answer (sent to { $by })
reports-answer = Answer
reports-answered = Answered
reports-visitor = a visitor
reports-note = Note for moderators (optional)
reports-close = Close
reports-closed = Closed without a note.
uploads = Uploads that need approval
uploads-take = Approve
uploads-why-not = Reason (sent to { $by })
uploads-refuse = Reject

## Nodes and groups, in words

role-admin = admin
role-member = member
role-follower = follower
role-an-admin = an admin
role-a-member = a member
role-a-follower = a follower
role-is = { $title } is { $role }.
role-make = Make it { $role }
approve-always = required for every video.
approve-new = required for videos of new creators.
approve-never = not required.
members = 
    { $n ->
        [one] 1 member
       *[other] { $n } members
    }
names-and = { $first } and { $last }
member-here = { $role }, this node
member-direct = { $role }, direct connection
member-relayed = { $role }, through a relay
member-others = { $role }, through other nodes
flow-in = 
    { $n ->
        [one] received from 1 node
       *[other] received from { $n } nodes
    }
flow-in-none = received
flow-out = 
    { $n ->
        [one] sent to 1 node
       *[other] sent to { $n } nodes
    }
flow-out-none = sent
move-in = Receiving
move-out = Sending
map-direct = solid line: connected
map-away = hollow, dashed line: not connected
map-moving = thick line: data is being transferred
map-more = 
    { $n ->
        [one] 1 more node is only in the list
       *[other] { $n } more nodes are only in the list
    }
map-spoken = 
    { $all ->
        [one] { $own } is connected to { $near } of 1 node{ $rest }
       *[other] { $own } is connected to { $near } of { $all } nodes{ $rest }
    }
map-all = .
map-one-away = ; { $name } is not connected.
map-many-away = ; { $n } are not connected.
rank-viewer = Viewer: can watch, comment and vote
rank-trusted = Trusted: can also download videos and see all private groups
rank-moderator = Moderator: can also decide which videos are downloaded and shown
rank-admin = Admin: can do everything
verdict-approved = Approved
videos = 
    { $n ->
        [one] 1 video
       *[other] { $n } videos
    }

## Counts, times and messages

count-views-rounded = { $n } views
count-likes =
    { $n ->
        [one] 1 like
       *[other] { $n } likes
    }
count-views = 
    { $n ->
        [one] 1 view
       *[other] { $n } views
    }
count-times = 
    { $n ->
        [one] 1 time
       *[other] { $n } times
    }
count-pieces = 
    { $n ->
        [one] 1 piece
       *[other] { $n } pieces
    }
count-renditions = 
    { $n ->
        [one] 1 encoded version
       *[other] { $n } encoded versions
    }
count-days = 
    { $n ->
        [one] 1 day
       *[other] { $n } days
    }
ago-now = just now
ago-minutes = { $n } min ago
ago-hours = { $n } h ago
ago-date = on { $date }
until-now = now
until-seconds = in { $n } s
until-minutes = in { $n } min
until-hours = in { $n } h
message-all = All videos
message-error = Something went wrong
form-invalid = A field has an invalid value. Correct it, and send the form again.
form-other-account = This form was opened with another account. Log in with that account, or reload the page.
form-login-title = Login needed
form-login-ended = Nothing was saved, because you are not logged in. This page keeps your input, except passwords and other secrets. Log in, and then send it again.
form-log-in = Log in (new tab)
form-send-again = Send again
form-file-again = Choose the file again
question-account = The account { $name } is deleted with its lists and its watch history. Its comments and danmaku stay, under its name. This cannot be undone.
question-invitation = The link of this invitation stops working. This cannot be undone.
question-history = Your whole watch history is deleted with all playback positions. This cannot be undone.
question-list = The list “{ $name }” is deleted. Its videos stay. This cannot be undone.
question-cookies = The cookies for { $name } are deleted from this node. This cannot be undone.
question-consent = The mirror { $name } deletes its copies of this group's videos. This cannot be undone.
question-comment = Your comment is deleted. This cannot be undone.
question-token = Programs can no longer use the token “{ $name }”. This cannot be undone.
question-share-link = This share link for “{ $title }” stops working. This cannot be undone.
question-unfollow = This node stops following { $name }, and deletes the copies that it stores for the group.
question-handover = The handover is skipped. Videos that the group loses, because no other member has copied them: { $n }.
question-ticket = This ticket stops working. This cannot be undone.
question-upload = The uploaded file “{ $name }” is deleted from this node. This cannot be undone.
question-older-version = The members of { $groups } delete their copies of the older version of { $date } ({ $length }).
question-give-up = This node stops reporting “{ $title }” as lost, and does not download it again. The video counts again if a copy appears.
question-list-check = The result of this check is deleted. This cannot be undone.
question-forget-group = This node deletes its records of { $name }. Videos that are stored on this node stay. To free their space, first delete them under “Show the videos”. If no other node still has the group, this cannot be undone.
question-missing-folders = The node stops waiting for all missing folders. Their videos count as lost, unless another member or a site has them. If a disk is only unplugged, connect it instead.
question-donation = All nodes delete the donated copy of “{ $title }”. This node does not have the uploaded file, so the video may be lost for good.
message-used-link = This login link no longer works
message-used-link-do = A login link works once, and only until the node restarts. Restart the node or its container and take the latest link from the log, or run “horahora login”.
host-unknown = Horahora does not open under this name yet
host-unknown-why = The node refuses unknown names, so that other websites cannot reach it through your browser. If the name is yours, add it:
host-unknown-open = Open the node by its IP address and port, and log in as admin. Your router or NAS shows the address.
host-unknown-add = Under Manage, Settings, Remote access, add <code>{ $name }</code> to “Host names of the web interface”.
host-unknown-restart = Save, and choose “Restart now”.
host-unknown-container = For a container, you can instead set the variable <code>HORAHORA_HOSTS</code> to <code>{ $name }</code>.
message-restart = The node is restarting
message-restart-why = This takes a few seconds. The page continues automatically.
message-hidden = This video is blocked here
message-hidden-why = The moderators of this node blocked it: { $reason }
message-no-video = This node does not have this video
message-no-video-do = Another node may have it, or no one has added it yet. Paste its link into “Add”. Log in to see videos that are not public.
message-report = The report was not sent
message-unchanged = Nothing was changed
lede-kept = Archived
lede-shared = Shared
lede-empty = Empty
lede-working = Working
lede-idle = Idle
home-watch = available. { $here } stored here in full; the rest stream from other nodes.
home-watch-moving = available, { $moving } in progress. { $here } stored here in full; the rest stream from other nodes.
home-none = archived so far.
home-viewer = to watch.
home-kept = stored on this node.
home-moving = 
    { $n ->
        [one] stored on this node, 1 more in progress.
       *[other] stored on this node, { $n } more in progress.
    }
home-moving-many = stored on this node, more than { $n } others in progress.
group-and-more = { $name } and { $n } more
request-site-video = { $site } video
request-site-folder = Import from the node's computer
request-site-path = Import of { $path }
request-asked = { $site }, added { $ago }
request-asked-many = { $site }, { $n } videos, added { $ago }
request-wanted-by = , added by { $n } members
request-again = , checked { $ago }, next check { $next }
request-late = ; late: { $why }
request-late-busy = this node is reading other lists
search-and = { $first } and { $last }
search-fits = 
    { $n ->
        [one] fits the filters.
       *[other] fit the filters.
    }
search-match = 
    { $n ->
        [one] matches { $with }.
       *[other] match { $with }.
    }
search-match-without = 
    { $n ->
        [one] matches { $with }, without { $without }.
       *[other] match { $with }, without { $without }.
    }
search-only-without = without { $without }.
search-looked = Searched titles, tags, creators, descriptions, subtitles and comments.
search-corrected = Nothing found for “{ $typed }”. Showing results for “{ $corrected }”.
match-description = Description
match-subtitles = Subtitles
match-danmaku = Danmaku
match-comment = Comment
suggest-list = Suggestions
suggest-creator = Creator
suggest-tag = Tag
suggest-video = Video
search-no-video = No videos
term-tag = tag: { $text }
term-by = by: { $text }
term-site = site: { $text }
term-creator = by { $name } on { $site }
length-any = Any
length-short = Under 4 minutes
length-medium = 4 to 20 minutes
length-long = Over 20 minutes
sort-relevance = Relevance
sort-archived = Recently archived
sort-newest = Newest
sort-oldest = Oldest
sort-longest = Longest
sort-shortest = Shortest
sort-views = Most views
sort-rated = Best rated
words-without = without { $text }
words-on = on { $sites }
words-or = or
words-from = from { $year }
words-until = until { $year }
words-gone = no longer on the original site
watch-makes = { $name } is archiving this video, { $percent } %
watch-no-holder = No connected node has this video. It was archived by { $who } and will play when { $who } or another node with a copy is online.
watch-awaits-maker = The original file is stored, but it does not play in the browser. { $who } encodes it, or another member if that node leaves the group. Until then, use Download.
watch-words-only = The download was for details and comments only, without the video. If another one includes the video, it is downloaded at the next check of the site.
watch-unplayable = Download the file and open it in a video player such as VLC. It plays here once the node that archived it has encoded it. If that fails, the node tries again after each update.
fact-origin = Original
fact-captured = Archived
fact-captured-by = { $date } by { $name }
fact-mirrored = { $date } by { $from }, copied by { $name }
fact-another-node = another node
fact-also = Other archived copy
fact-site-title = Original title
fact-site-creator = Original account
fact-site-tags = Original spelling of tags
watch-identical = Also uploaded as
watch-mentioned-by = Mentioned by
watch-more-mentions = Search for more
fact-changed = Changed on the original site
fact-changed-last = { $times }, last found { $date }
fact-file = { $name }, { $size } in { $pieces }
fact-made-with = Tools
fact-manifest = Manifest
rendition-copied = copied from the original
rendition-transcoded = transcoded
rendition-sound = Audio
rendition-in = in { $language }
rendition-channels = , { $n } channels
rendition-lost = , the last { $lost } missing
original = Original
original-file = Original, file { $number }
download-list = Open in VLC or mpv
download-list-why = a playlist file for such players; the video streams from this node
download-danmaku = Danmaku of { $date } ({ $format })
download-subtitles = Subtitles in { $language } ({ $format })
download-not-shown = { $size }, not shown in the player
download-info = Metadata
holds-made-so-far = the part archived so far
holds-some =
    { $all ->
        [one] { $n } of { $all } piece
       *[other] { $n } of { $all } pieces
    }
holds-words = details and comments
holds-proved = storage check passed { $date }
holds-unproved = storage checks fail since { $date }
holds-original = original, { $renditions }
keep-all-here = All of it is already on this node. Keeping a copy makes sure that it stays.
keep-fetches = Downloads the original and all encoded versions from the nodes that store them.
keep-to-fetch = { $size } to download: the original and all encoded versions.
keep-some-here = { $size } of { $all } already on this node.
keep-progress = { $size } of { $all }
talk-site-counts = { $counts } on { $site }
search-reading = Subtitles, descriptions and comments are still being indexed. Some results may be missing. Try again later.
search-reading-count = Subtitles, descriptions and comments of { $n } videos are still being indexed. Some results may be missing. Try again later.
search-rebuilding = The search index is being rebuilt. Searches and lists miss some videos until that is finished. The stored videos are not affected.
search-related-tags = Related tags
search-equal-tags = Other spellings
destination-node = It stays on this node, and only users with an account see it.
destination-public = It is sent with your name to { $groups }. Anyone can read and copy it.
destination-private = It is sent with your name to { $groups }. Present and future members, followers and mirrors can read it.
destination-unreached = { $sentence } It is not sent to { $groups }, because this node is not a member.
destination-deletion = The deletion is not sent to { $groups }, because this node is not a member.
destination-own-group = this node's own public group
destination-public-group = the public group { $name }
destination-private-group = the private group { $name }
destination-title = Where do votes and views go?
destination-vote = Your vote: { $sentence }
destination-views-node = The number of views stays on this node.
destination-views-own = The number of views is sent without names to this node's own public group, and to its other groups with this video.
destination-views-groups = The number of views is sent without names to this node's groups with this video.
destination-report = Only the moderators of this node get the report, with your name.
destination-report-visitor = Only the moderators of this node get the report. Your IP address is not stored. If you want a reply, write how to reach you.
destination-reload = Nothing was sent, because its destination has changed. Reload the page to see the new destination.
talk-here = on this node
talk-from-node = from node { $name }
talk-taken-back = Deleted by its author.
talk-removed = Hidden by a moderator.
talk-removed-why = Hidden by a moderator: { $reason }
job-waits-tools = Waiting until yt-dlp and ffmpeg are installed.
job-now = { $name }: { $doing }
job-again = { $reason } Next try { $when }.
job-waits-worker = Waiting for a free worker.
job-listing = list videos, { $site }
job-capture = download, { $site }
job-import = import, { $site }
job-rendition = encode { $what }, { $site }
job-keep = copy to this node, { $site }
job-look = check for changes, { $site }
job-this-node = this node
job-does = { $name } is working on this{ $far }.
job-delivered = Finished. Another member checks that everything is there.
job-expired = The node working on this went offline. Another node will take over.
job-no-encoders = This node does no encoding (encoders = 0). Another member has to do it.
job-suits = Waiting for a free worker, preferably on { $name }.
job-far = , { $percent } %
job-far-soon = , { $percent } %, less than a minute left
job-far-left = , { $percent } %, { $minutes } min left
job-runs = In progress on { $name }.
rung-redo = outdated versions
rung-extras = preview images, loudness and subtitles
rung-mirror = changes from the mirrored group
rung-package = preparation for the browser
rung-repair = repair of playback
rung-av1 = { $height }p in AV1
rung-sound = another audio track
list-place = { $at } of { $all }
list-detail = { $videos }, changed { $ago }
list-shuffle = Shuffle
list-repeat = Repeat
group-lists = Lists
group-lists-of = Lists of { $group }
group-lists-all = All lists of the group
group-lists-how = A list of the group plays on all its nodes. Create one below, or open one of your own lists and copy it.
group-lists-closed = This node cannot edit these lists. It must be a member, and where the admins decide, an admin must name it.
group-lists-full = A group can have { $n } lists. Delete one first.
group-list-choice = { $name } ({ $group })
group-list-absent = { $video } has left the group, or has not reached this node. Viewers do not see this entry.
group-list-foreign-video = The list cannot have { $video }, because the group lacks this video. Add the video to the group first.
group-list-copy-open = Copy to a group
group-list-copy = Copy to { $group }
group-list-copy-title = Copy “{ $name }” to { $group }?
group-list-copy-public = Everybody can then read its name and description, on every node of the group. Your own list stays as it is.
group-list-copy-members = All members of the group then get its name and description. Your own list stays as it is.
group-list-copy-videos = Videos in the copy: { $n }.
group-list-copy-left-out = Videos that are left out, because the group lacks them: { $n }.
group-list-delete-title = Delete “{ $name }”?
group-list-delete-effect = The list disappears from all nodes of { $group }, and from its mirrors.
curators = Curation
curators-named = The admins, and the members whom they name, edit the lists and correct tags, creators and titles.
curators-all = All members edit the lists and correct tags, creators and titles.
curators-is-named = May curate
curators-changes = Changes: { $n }
curators-undone = Undone: { $n }
curators-add = Allow curating
curators-remove = End curating
curators-undo = Undo all changes
curators-restore = Restore undone changes
curators-undo-title = Undo all changes of { $name }?
curators-undo-effect = Changes to undo: { $n }. Lists, tags, creators, titles and other details return to their earlier state on all nodes. Lists that this member has created disappear. The videos stay, and you can restore the changes later.
curators-undo-rights = { $name } can still make new changes afterwards.
may-viewer = You can watch, comment and vote.
may-trusted = You can also download videos and see all private groups.
may-moderator = You can also decide which videos are downloaded and shown.
may-admin = You manage this node.
rank-name-viewer = viewer
rank-name-trusted = trusted
rank-name-moderator = moderator
rank-name-admin = admin
token-reads = read only
token-may-what = permissions of the role { $rank }
token-unused = never used
token-used = last used { $ago }
account-ended = The session was logged out.
account-changed = The password was changed.
upload-coming = Uploading
upload-coming-how = { $here } of { $all } uploaded. If the upload stopped, choose the same file again to continue.
upload-untitled = Title missing
upload-untitled-how = Add a title to continue.
upload-waiting = Waiting
upload-waiting-how = A moderator must approve it first.
upload-reading = Processing
upload-reading-how = The node is reading the file.
upload-taken = Accepted
donation-title = I have this file
donation-list = All missing videos
donation-known = Known details
donation-length = Length: { $length }
donation-length-unknown = unknown
donation-other-length = This differs from the known length.
donation-how = Only you and this node's admins see your file. If an admin accepts it, everybody can watch it as this video.
donation-name = Donor's name (optional)
donation-name-help = The name is published with the video on all nodes, and stays there. Leave it empty to stay anonymous.
donation-file = Video file
donation-send = Send file
donation-ask = If you have this video, ask the group's admins how to send it.
donation-log-in = With an account on this node, you can upload the file.
donation-download = Download
donation-credited = The donor is named as “{ $name }”.
donation-not-credited = The donor stays anonymous.
donation-waiting = An admin of the group must accept it first.
donation-waiting-again = Its acceptance failed or was undone, so the file waits again.
donation-offered-as = Offered as the missing video { $video }
donation-compare = Compare
donation-accept = Accept as this video
donation-refuse = Reject and delete
donation-needs-admin = Only an admin of the group can decide on this file.
donation-undo = Undo acceptance
donation-undo-help = All nodes delete the donated copy. Without another copy, the video is missing again.
donation-undo-kept = This node keeps the uploaded file, which then waits for a decision again.
donation-undo-not-here = This node does not have the uploaded file. If it may be needed again, download the video first.
watch-donated = Unverified copy: this video comes from a donated file, not from the original site. It may differ from the original.
watch-donor = Donated by { $name }.
kind-broken = It does not play, or is the wrong video
kind-rights = I own the rights and do not want it here
kind-harm = It harms or threatens someone
kind-unlawful = It is illegal
kind-spam = It is advertising
kind-other = Something else
kind-adult = It is for adults only

## Steps of a running job. The keys are made from the English words in the code

doing-asks-who-holds-it = looking for nodes with a copy
doing-asks-who-has-it-already = checking whether another node already has it
doing-reads-the-original = reading the original
doing-publishes = publishing
doing-keeps-the-original-files = saving the original files
doing-asks-the-site = contacting the site
doing-asks-the-site-what-is-new = checking the site for changes
doing-keeps-what-is-new = saving the changes
doing-asks-the-site-what-this-is = reading the link
doing-looks-through-the-folder = scanning the folder
doing-waits-for-an-earlier-import = waiting for an earlier import of the same files
doing-lists-the-source = listing videos
doing-downloads = downloading
doing-packages-it = packaging
doing-transcodes = encoding
doing-fetches = copying from other nodes
doing-fetches-a-rendition = copying an encoded version
doing-compares-a-rendition = comparing an encoded version with the original
doing-reads-the-files = reading the files
doing-asks-for-what-waits-for-approval = getting details of videos that need approval
doing-asks-for-what-is-not-listed-any-more = checking videos that are no longer listed
doing-makes-the-preview-pictures = creating preview images
doing-measures-the-loudness = measuring the loudness
doing-reads-the-subtitles = reading the subtitles

## Reasons for a failure, by code

failure-gone = This video is no longer on the original site.
failure-legal = The site blocks this video for legal reasons.
failure-geo = The site does not show this video in this node's country. Set a proxy in the settings, or let a node in another country download it.
failure-login = The site requires a login. An admin can add an account's cookies on the Sites page.
failure-not_yet = This video is not available yet. The node will retry automatically.
failure-rate_limited = The site is limiting requests. The node will retry automatically.
failure-outage = The site is down, or this node is offline. The node will retry automatically. If the site opens in a browser, check this node's network and proxy.
failure-budget = This node has reached its request limit for the site. It will continue later.
failure-forbidden = The site denied access without giving a reason. Try a proxy, add an account's cookies on the Sites page, or retry tomorrow.
failure-refused = The request was rejected. Fix the cause in the details, then retry on the Downloads page.
failure-transient = The site or the network failed. The node will retry automatically.
failure-parts = This link has several videos. They are listed separately.
failure-unsupported = yt-dlp found nothing to archive at this link.
failure-extractor_broken = yt-dlp does not support the site's latest change yet. The node checks for a yt-dlp update daily and retries.
failure-postprocess = yt-dlp could not finish processing the files.
failure-tool_broken = A tool on this node failed. The node checks the tool and repairs it automatically if necessary.
failure-disk_full = The node's disk is full. Free some disk space; the node will continue automatically.
failure-local_io = The node's disk or database failed. The Overview page has details.
failure-too_large = The size of this video is unknown, and it filled half of the free disk space. Free some disk space, then try again.
failure-filtered = The filters of the download leave out this video.
failure-unwanted = The options of the download exclude this video.
failure-approval = Waiting for approval by a member of the group.
failure-paused = The download is paused.
failure-no_holder = No connected node has a copy. The node will retry automatically.
failure-damaged = The file is damaged and cannot be read. Add the link again.
failure-not_media = The file contains neither video nor audio.

## Errors, by code

error-bad-person-name = A name must have 2 to 32 letters or digits. Single spaces, dots, dashes and underscores are allowed between them.
error-bad-password = A password must have 8 to 256 characters, and must not be your name.
error-name-taken = This name, or one that looks like it, is already taken.
error-wrong-password = The name or the password is wrong.
error-too-many-tries =
    { $n ->
        [one] Too many failed attempts. Try again in 1 minute.
       *[other] Too many failed attempts. Try again in { $n } minutes.
    }
error-locked = This account is locked: { $reason }
error-silenced = The moderators of this node hide your comments: { $reason }
error-not-taken-in = You cannot sign up on this node right now, or the invitation no longer works. Ask the node's admin.
error-last-admin = This is the only admin. Make another account an admin first.
error-unknown-person = There is no account with this ID on this node.
error-unknown-list = This list does not exist, or it is not shared.
error-bad-list-name = Enter a name for the list.
error-bad-token = A token needs a name, and can be valid for 1 to 3,650 days.
error-unknown-token = This token does not exist.
error-unknown-code = This code is wrong or has expired. Check it in the app.
error-bad-text = The text is empty or too long.
error-too-much = Too many actions in a short time. Wait a minute, then try again.
error-many-reports = Too many of your reports are still open. Wait until a moderator answers one.
error-reports-too-fast = Your address has sent too many reports within an hour. Try again in an hour, or log in.
error-many-reports-network = Too many reports from your network are still open. Try again when a moderator has closed them, or log in.
error-many-reports-visitors = Too many reports of visitors are still open. Try again when a moderator has closed some, or log in.
error-not-allowed = You do not have permission to do this.
error-bad-mirror = Could not change the mirror. Check the group, its tags and its creators.
error-no-consent = A private group can only be mirrored by a private group, with its admin's consent.
error-rank-needed = Your role does not have permission to do this.
error-not-a-member = This node is not a member of the group.
error-bad-report = Choose a reason and describe the problem.
error-unknown-report = This report does not exist.
error-unknown-act = This comment does not exist, or it is not yours.
error-reason-needed = Enter a reason.
error-uploads-closed = You cannot upload files to this node.
error-bad-file = This is not a video or audio file. Choose one such as .mp4, .mkv, .webm, .mov or .mp3.
error-file-beside-video = Choose subtitles together with their video, and name them like it. Other metadata needs an import of the folder on the server.
error-empty-file = The file is empty. Check the original file, for example whether its download is complete.
error-too-large = The file is too large.
error-too-many-uploads = You have too many unfinished uploads. Finish or remove one first.
error-unknown-upload = This upload does not exist. Unfinished uploads are deleted after 7 days.
error-upload-busy = This upload is being processed. Try again in a moment.
error-upload-settled = This upload can no longer change: it is in the archive, or a moderator has decided on it.
error-disk-full = The node's disk is full. Free some disk space; the node will continue automatically.
error-upload-cut = The upload was interrupted. Send it again.
error-not-missing = This video is not on the group's list of missing videos.
error-no-donations = This node is no admin of the group, so it cannot take the file. Ask the group's admins.
error-bad-words = Enter a title.
error-bad-picture = The thumbnail must be a JPEG, PNG or WebP image of at most 8 MiB and 8,192 pixels per side.
error-login-needed = Log in first.
error-account-needed = You need an account to do this.
error-session-needed = Log in with a browser to do this. A token is not enough.
error-other-origin = The request came from a page of another site, so it was blocked.
error-unknown-video = This node does not have this video.
error-unknown-request = There is no download with this ID on this node.
error-unknown-group = There is no group with this ID on this node.
error-unknown-creator = No videos of this creator are archived here.
error-wider-audience = This group cannot correct the title, because people outside the group see the video. Choose another group.
error-bad-correction = The correction is not valid. Check the tags or creators.
error-unknown-node = There is no known node with this ID.
error-unknown-path = There is no page at this address.
error-tools-not-ready = yt-dlp is being installed. Try again in a minute.
error-bad-ticket = This is not a valid ticket. Copy the whole ticket, which begins with hh1.
error-bad-follow-link = The follow link is incomplete or damaged. Copy the whole link again.
error-group-is-private = A private group cannot have a follow link. Invite nodes with a ticket instead.
error-no-member-address = This node has no address of a member yet. Try again when a member is connected.
error-ticket-expired = This ticket has expired. Ask for a new one.
error-bad-reply-code = This is not a valid reply code. Copy the whole code, which begins with hhr1.
error-own-reply-code = This is the reply code of this node. Paste it on the other node.
error-foreign-reply-code = This reply code is not for a ticket or a group of this node. Paste it on the node that created the ticket.
error-reply-code-expired = This reply code or its ticket has expired or is used up. A new one is needed.
error-ticket-refused = This ticket no longer works. Ask for a new one.
error-unknown-ticket = This ticket is not in the list any more.
error-unknown-invitation = This invitation is not in the list any more.
error-adult-not-hidden = Adult videos can be hidden only from viewers, and only while the setting for hiding them is on.
error-bad-invitation = An invitation or ticket can be valid for 1 to 365 days and for 1 to 1,000 uses.
error-bad-name = A group needs a name of at most { $n } bytes.
error-too-many-groups = A node can be in at most { $n } groups.
error-bad-address = This is not a node address. Copy it from the Groups page of the other node. It ends with /p2p/ and the node's ID.
error-own-address = This is the address of this node itself. Enter the address of the other node.
error-not-a-url = This is not a link. Paste the address of a video, for example https://www.nicovideo.jp/watch/sm9
error-several-links = The text has several links. Paste only the one that you want, or nothing but links.
error-some-links = Added { $done } of { $all } links. { $link }: { $why }
error-url-too-long = The link is too long to be the address of a video.
error-unsupported-scheme = Only links that begin with https:// or http:// can be archived.
error-credentials-in-url = The link contains a user name or password, which other nodes would see. Remove it and try again.
error-private-address = The link leads to this computer or a private network. To allow such links, change “Allow links to the local network” in the settings.
error-bad-option = One of the options is not valid. Check the numbers, the lengths and the date.
error-bad-site = Enter the name of a site, such as nicovideo.jp.
error-bad-cookies = No usable cookies were found for this site. Use a browser extension that exports cookies as cookies.txt or JSON.
error-total = Enter the storage limit as a number of GB, such as 500.
error-bad-setting = Invalid value for “{ $name }”: { $why }
error-bad-video-id = This is not a video ID. A video ID looks like niconico:sm9.
error-bad-creator = Enter the site and the ID of the creator, such as niconico/12345.
error-bad-node-id = This is not the key of a node or user. A key begins with 12D3KooW.
error-bad-change = The form contains an unknown action. Reload the page and try again.
error-bad-role = Choose a role: admin, member or follower.
error-bad-number = The request contains an invalid number. Reload the page and try again.
error-unknown-asset = This file does not exist. Reload the page.
error-bad-search = The search is not valid. Check its filters.
error-bad-statement = A text is empty or too long. Enter a shorter one.
error-still-a-member = This node is still a member of the group. Leave the group first.
error-still-mirrored = A group of this node mirrors this group. End the mirror first.
error-given-up = An admin of the group has given this video up, so only an admin can add it again.
error-stopping = The node is stopping. Try again when it is running again.
error-no-holder = No connected node has this data. Try again later.
error-holders-too-slow = The other nodes took too long to send this data. Try again later.
error-bucket-away = The S3 bucket does not answer. Try again later.
error-disk-not-mounted = The disk with this video's file is not mounted. The Overview page names the folder.
error-deleted-here = This video was deleted from this node.
error-node-failed = The node failed: { $why }
error-other = The node could not process this: { $why }

## Texts of the page scripts

js-add-waiting = Waiting for the node…
js-add-not-sent = The node did not respond. Your input is still in the form. Try again.
js-add-offline = Could not update the progress. The node may be restarting.
js-copied = Copied.
js-not-copied = Not copied: the browser blocked it.
js-theme = Theme: { $word }
js-pause = Pause (k)
js-unmute = Unmute (m)
js-leave-full = Leave full screen (f)
js-are-here = { $time } available
js-place = { $now } of { $all }
js-chapter = , chapter { $name }
js-surround = Surround
js-stereo = Stereo
js-automatic = Automatic
js-auto = Auto
js-now = { $height }p now
js-on = On
js-no-streams = This browser cannot play streams.
js-no-streams-do = Try another browser, or download a file below.
js-stopped = The player stopped.
js-our-fault = This is an error in the player. Try again, or download a file below.
js-try-again = Try again, or download a file below { $code }.
js-no-video = The video could not be loaded.
js-no-video-do = The node may be restarting, or part of the video is missing. Try again in a moment { $code }.
js-no-list = The video's list of segments could not be read.
js-no-list-do = This browser may not support the format. Try again, or download a file below { $code }.
js-no-decode = This browser could not decode the video.
js-no-decode-do = Try another quality or browser, or download a file below { $code }.
js-next-in = Next video in { $n } s
js-said-refused = The node rejected the comment.
js-danmaku-not-shown = The danmaku in these files cannot be shown: { $files }
js-said-not-sent = Not sent: the node did not answer. Your comment is still in the field.
js-go-on = Resume
js-some-here = { $sent } of { $total }
js-all-here = Upload complete.
js-file-waits = Waiting
js-files-done = Files uploaded: { $done } of { $all }.
js-files-refused = { $n } rejected.
js-no-reason = The server refused the file without a reason (status { $status }). If the node is behind a reverse proxy, ask its admin to check the proxy’s size limit.
js-no-node = The node does not answer. The upload continues automatically.
js-picture-at = Frame at { $percent } %

## Preview of a link

says-nothing = yt-dlp found nothing to archive at this link. Paste the address of a video, tag, playlist or channel.
says-page = A web page. yt-dlp will look for videos on it.
says-video = One video ({ $site }).
says-list = A list of videos ({ $site }).
says-list-about =
    { $n ->
        [one] A list of 1 video ({ $site }).
       *[other] A list of about { $n } videos ({ $site }).
    }
says-here = It is already archived.
says-deleted = It was archived, and then deleted. Adding it downloads it again.
says-lost = It was archived, but no member has a copy now.
says-known = Already archived: { $known }.
says-known-first = Already archived: { $known } of the first { $listed }.
says-takes = Needs about { $size }, and { $time } if one node does all the work.
says-minutes = { $n } min
says-hours = { $n } h
says-days = { $n } days

## Connections, sites and the set-up

nodes-alone-word = Alone
nodes-key-shared = Key in use twice
nodes-not-connected = Not connected
nodes-none-rest = This node keeps trying to connect. Copies at an offline member count for three days.
nodes-connected = Connected
nodes-all-rest = Videos from your groups and the groups you follow appear automatically.
nodes-some-rest = This node keeps trying to connect to the others.
nodes-up = Online
encoder-none = Off: other members create the lower resolutions.
encoder-card = 
    { $n ->
        [one] One video at a time on { $card }; x264 encodes what it does not support.
       *[other] { $n } videos at a time on { $card }; x264 encodes what it does not support.
    }
encoder-x264 = 
    { $n ->
        [one] One video at a time with x264.
       *[other] { $n } videos at a time with x264.
    }
move-asks = Data requested by the other node
move-since-start = { $pieces } since the start
node-in = in { $groups }
node-followed = followed: { $name }
node-mute = incompatible version
node-found = found through other nodes
node-came = connected to this node
node-never = never connected
node-last-seen = last seen { $ago }
node-never-seen = never seen
node-heard-of = last update { $ago }
node-own-group = Public group
member-offline = Offline
member-absent = Offline for days
member-upgrade = Upgrade needed
holds-in-part = { $videos }, { $part } incomplete, { $size }
holds-whole = { $videos }, { $size }
pieces-size = { $pieces }, { $size }
link-direct = direct, { $transport }, { $host }
link-relayed = relayed, { $transport }, { $host }
for-minutes = for { $n } min
for-hours = for { $n } h
for-days = for { $n } days
refused-bytes = pieces with a wrong hash
refused-size = pieces of a wrong size
refused-oversize = oversized messages
refused-malformed = unreadable messages
refused-signature = forged signatures
refused-forged = records that the sender may not write
refused-stalled = stalled transfers
refused-flood = too many messages at once
refused-fork = nodes with a conflicting history
refused-outsider = requests about groups that the sender is not in
refused-ticket = tickets that no longer work
refused-rendition = encoded versions that do not match the original
sandbox-whole = ffmpeg and yt-dlp can read only the files of their work, and ffmpeg has no network access (Landlock).
sandbox-files = ffmpeg and yt-dlp can read only the files of their work. This kernel cannot block the network access of ffmpeg.
sandbox-limits = ffmpeg has limits for memory, time and the kinds of files it opens. yt-dlp can read all files of the node. This kernel has no Landlock, which needs Linux 5.13 or newer.
ticket-what = The ticket admits { $who }. It is valid for { $days }, until { $date }.
ticket-members = 
    { $n ->
        [one] one member
       *[other] { $n } members
    }
ticket-followers = 
    { $n ->
        [one] one follower
       *[other] { $n } followers
    }
ticket-admins = 
    { $n ->
        [one] one admin
       *[other] { $n } admins
    }
followed-removed = An admin removed this node. Videos stored here stay.
followed-left = This node left the group. Videos stored here stay.
followed-void = This node is not a member. Videos stored here stay.
followed-since = Public, { $members }; followed since { $date }. Its videos are listed on this node.
followed-mirrored = { $name } mirrors this group. This node keeps its entries for the mirror and for a takeover. To remove the group, first end the mirror on the page of { $name }.
followed-public = Public, { $members }; followed. Its videos are listed on this node.
followed-joining = Joining. This node is waiting for the group's feeds.
join-asked = Contacting the nodes named in the ticket.
site-minute = Requests in the last minute: { $n } of { $most }.
site-today = Requests today: { $requests }, data today: { $bytes }
site-of = { $n } of { $most }
site-hours = , allowed hours: { $hours }
site-open = Open
site-cookies = Cookies { $state }.
site-nothing = yt-dlp found nothing to archive at this link.
site-had = This link works: { $what }
site-unreachable = The site, the proxy or the network failed. Try again later.
site-limiting = The site is limiting requests from this node, or blocking them. Try again later.
site-not-yet = This video is not available yet. Try again later.
site-tools = Wait until yt-dlp and ffmpeg are installed.
setup-room = { $total }, of which { $free } are free

## Default texts of the pages About, Terms and Privacy

copies-lead = { $copies }.
nodes-give = Paste one of these addresses into “Add” on another node. That node then follows this node's public groups.
house-about = is a Horahora node, part of a shared video archive. It stores the videos that its groups want to keep, shares them with other nodes and plays them here.
house-about-more = The node's admin has not written more about it yet.
house-terms = The node's admin has not written terms of use.
house-terms-more = Moderators may hide videos and comments, and lock accounts. They always give a reason.
house-privacy = Data that this node stores about you:
house-privacy-none = Without an account: nothing. To count a view once per half hour, the node keeps your IP address for that time, in memory only.
house-privacy-account = With an account: your name, a hash of your password, your key, your logged-in browsers, your favourites, watch history, playback positions, subscriptions and lists. It also stores your reports, and your uploads until they are archived. You can export or delete all of this on your account page.
house-privacy-said = Your comments, danmaku and votes are signed with your key. The page of each video names the groups that get them with your name.
house-privacy-cookies = These pages load nothing from other sites. They use three cookies: for your session, the theme and the language. Your browser also remembers your place in each video and your player settings.

## Blocks, comments of the original site, and the log

watch-hide-tell = Also share with other nodes. It applies only on those that trust this node's blocklist
watch-take-down = Block completely
watch-take-down-effect = Nobody can watch it on this node or copy it from this node.
watch-hide-tell-members = Also apply on the members of { $groups }, except those that opted out or run an earlier version
message-hidden-admins = Blocked by the admins of { $group }: { $reason }
measure-admins = the admins of { $group }
watch-taken-down-by = <b>Blocked completely by { $by }. No one can watch it on this node.</b> { $reason }
message-taken-down = This video is blocked completely here
message-hidden-lists = Blocked by the moderators of { $names }, whose blocklist this node trusts: { $reason }
talk-hide-all = Hide all comments of this user
and = { $first } and { $last }
measure-lists = the blocklist of { $names }
measure-creator = all videos by { $name } ({ $site }/{ $id })
measure-person = comments by { $key }
measure-node = everything from node { $name } ({ $key })
measure-told = by { $by }, { $when }, shared with other nodes
measure-alone = by { $by }, { $when }, only on this node
measure-counts-not = Not applied here
measure-taken-down = Blocked completely
measure-shown = Shown
measure-hidden = Blocked for viewers
measures-title = Blocks on this node
measures-of = Blocklist of { $name }
measures-here = Applied on this node
measures-none = Nothing is blocked
measures-none-what = You can block a video on its page, a creator on their page and a user next to their comment. You can also use the form below.
measures-decide = Add a block
measures-against = Applies to
measures-a-video = a video
measures-a-creator = all videos by a creator
measures-a-person = all comments by a user
measures-a-node = a node and all its users
measures-which = ID
measures-which-hint = niconico:sm9, niconico/12345 or a key
measures-what = Action
measures-hide = Block for viewers
measures-lift = Show, even if a blocklist says otherwise
measures-tell = add this to the node's shared blocklist, which nodes that trust this one also apply
measures-lists = Shared blocklists
measures-lists-what = Each node can share its moderators' decisions as a blocklist. Set how much you trust each list. An entry applies here when the lists that have it reach a total trust of { $threshold }. Decisions made on this node always win.
measures-threshold = Trust needed
measures-no-lists = No node has shared a blocklist yet.
measures-words =
    { $count ->
        [one] { $count } entry
       *[other] { $count } entries
    }
measures-own = this node
measures-weight-of = Trust in { $name }
measures-weigh = Set trust
measures-weightless = not trusted here
measures-weight = trust { $weight }
replies-title = Comments on { $site }
replies-kept = { $count }, as they were archived
replies-more = Show { $count } more
reply-likes =
    { $count ->
        [one] 1 like
       *[other] { $count } likes
    }
reply-by-creator = creator
logs-title = Node log
logs-what = The last 5,000 lines since the node started. The full log goes to standard error.
logs-level = Level
logs-errors = errors
logs-warnings = warnings
logs-happens = information
logs-details = debug details
logs-words = Keywords
logs-hint = video ID, module or keyword
logs-show = Show
logs-none = No matching lines
logs-none-what = The node has logged nothing like this since it started.

## Approval

desk-show = Before publishing
mod-closed = <b>Only moderators can see what needs approval.</b> Use the login link that was printed when the node started. <code>horahora login</code> prints a new one.
mod-which = Filter videos
mod-category = Category
mod-words = Title, creator or tag
mod-filter = Show
mod-none = No videos to review
mod-none-fetch = Videos that the group's rules hold back before download appear here.
mod-none-show = Downloaded videos that the group's rules hold back from publishing appear here.
mod-none-words = No waiting video matches these keywords.
mod-all = All { $n } shown
mod-approve = Approve
mod-refuse = Reject
mod-reason-asker = Reason (shown to the person who added it)
mod-reason-looker = Reason (shown to anyone who looks for it)
mod-optional = Optional
mod-keys = <kbd>j</kbd> <kbd>k</kbd> move, <kbd>x</kbd> select, <kbd>a</kbd> approve, <kbd>r</kbd> reject the selected videos
select-videos = Select
select-actions = Actions for the selected videos
select-page = All on this page
select-results = All results ({ $n })
select-first-results = The first { $limit } of { $n } results
select-count = Selected:
bulk-keep = Keep
bulk-list = Add to list
bulk-move = Move to group
bulk-export = Export
bulk-download = Download the .car file
bulk-cancel = Cancel
bulk-stop = Stop
bulk-back = Back to the videos
bulk-more = and { $n } more
bulk-size = Total size: { $size }
bulk-keep-title = Keep { $videos } on this node
bulk-delete-title = Delete { $videos } from this node
bulk-hide-title = Block { $videos } on this node
bulk-tag-title = Edit the tags of { $videos }
bulk-list-title = Add { $videos } to a list
bulk-move-title = Move { $videos } to a group
bulk-export-title = Export { $videos }
bulk-keep-about = This node fetches missing data in the background. Kept videos are never deleted automatically.
bulk-delete-about = The data is deleted from this node, also for kept videos. Titles stay in the archive, and other members keep the group's copies. Only videos with an encrypted copy can be brought back, for 30 days.
bulk-in-place =
    { $n ->
        [one] 1 video is used in place. Its file stays in its folder, and is not part of the size above.
       *[other] { $n } videos are used in place. Their files stay in their folders, and are not part of the size above.
    }
bulk-hide-about = On this node, only moderators will see these videos. Nothing is deleted. You can undo this on each video's page.
bulk-list-about = A list has at most 1,000 videos, and the favourites at most 10,000. Further videos are skipped. A new list is not shared.
bulk-move-about = Everybody in the group can watch and copy the videos. A move to a private group unshares them from the public. Only personal videos can be unshared from a private group.
bulk-export-about = The videos are downloaded as one .car file, which another node can import. Anyone with the file can watch them, whatever their audience.
bulk-command = Command for a folder of ordinary video files
bulk-no-command = For a folder of ordinary video files, select all results of a search without filters. This page then shows the command.
bulk-beyond-limit = Further results that are not included, because the selection is full: { $n }. Narrow the search to select them.
bulk-taken-down = Blocked completely, and therefore skipped: { $n }.
bulk-not-stored = Not stored on this node, and therefore skipped: { $n }.
bulk-not-own = Not archived by this node, and therefore skipped: { $n }.
bulk-incomplete = Incomplete on this node or blocked, and therefore left out: { $n }. Keep incomplete videos first to export them.
bulk-last-copies = Last copies: { $n }. No other connected member has these videos completely. They are skipped unless you tick their box.
bulk-gone = Gone from their original site: { $n }. These videos cannot be archived again. They are skipped unless you tick their box.
bulk-personal = Personal and unshared videos: { $n }. They stay here unless you tick their box.
bulk-box-last-copies = Also delete the last copies
bulk-box-gone = Also delete the videos that are gone from their site
bulk-box-wanted = Also delete videos that somebody has in a list or has not finished
bulk-box-keep-public = Leave public videos public when they move to a private group
bulk-box-personal = Also move the personal and unshared videos
bulk-which-list = List
bulk-new-list = Or the name of a new list
bulk-which-group = Destination
bulk-running = Running
bulk-stopping = Stopping
bulk-stopped = Stopped
bulk-finished = Finished
bulk-finished-partly = Finished with exceptions
bulk-counts = { $done } done, { $skipped } skipped, { $failed } failed
bulk-background = The work continues if you leave this page. It stops if you log out.
bulk-stopped-rest = Videos that were not processed: { $n }. Select them again to continue.
bulk-freed = Freed disk space: { $size }
bulk-skipped = Skipped: { $n }
bulk-failed = Failed: { $n }
did-selected = { $done } of { $n } selected videos
error-bad-selection = Select 1 to 10,000 videos first.
error-unknown-selection = This selection is unknown: it has expired, or the node has restarted. Its work may be incomplete. Check the videos, and select the rest again.
error-many-selections = Too many selections are being processed. Wait until one has finished.
error-not-stored = This node stores no complete copy of this video.
error-gone-from-site = The video is gone from its original site. To delete it anyway, confirm it in the form.
error-personal-video = The video is personal. To move it anyway, confirm it in the form.
error-video-taken-down = The video is blocked on this node.
error-not-captured-here = This node did not archive this video. Only the node that did can change who sees it.
error-former-group = The video has moved on this node, but a group of which this node was no longer a member may keep it.
error-group-work = A public group archives this video together, so it stays public.
mod-select = Select: { $title }
mod-there = original page
mod-whole-creator = and all by this creator
mod-more = { $n } videos match. Only the first ones are shown. The others appear as you decide, or use the form below for a whole creator or tag.
mod-wide = All videos by a creator or with a tag
mod-wide-what = The decision also applies to later videos. A decision on a single video comes before one on its creator, which comes before one on a tag.
mod-creator = Creator
mod-tag = Tag
mod-nobody = none
mod-approve-all = Approve all
mod-refuse-all = Reject all
mod-standing = Current decisions
mod-standing-what = creators, tags and rejected videos
mod-standing-all = Also show older decisions
mod-take-back = Undo
mod-rules = Group rules
mod-rules-admin = Only an admin of the group can change its rules.
mod-rules-fetch = Approval before a video is downloaded
mod-rules-show = Approval before a downloaded video is shown to everyone
mod-ask-nobody = not required
mod-ask-new = required for new creators, of whom the group has no videos yet
mod-ask-always = required for every video
mod-needed = Nodes that must approve
mod-needed-what = If the group has fewer members, all of them must approve.
mod-talk = Users can
mod-talk-comments = write comments
mod-talk-danmaku = write danmaku (comments that scroll across the video)
mod-talk-votes = vote
mod-talk-views = see how often videos were watched
mod-categories = Categories, one per line
mod-categories-hint = Music: vocaloid, 音MAD
mod-categories-what = A video belongs to the first category that has a keyword from one of its tags. Without a match it is in General.
mod-general = General
mod-every = All
mod-lead =
    { $n ->
        [one] 1 video needs approval, the oldest found { $since }
       *[other] { $n } videos need approval, the oldest found { $since }
    }
mod-policy-free = { $group } downloads videos without approval.
mod-policy-new = In { $group }, videos of new creators need approval before download.
mod-policy-always = In { $group }, every video needs approval before download.
mod-policy-shown = { $group } shows downloaded videos immediately.
mod-policy-show-new = In { $group }, only moderators can see videos of new creators until they are approved.
mod-policy-show-always = In { $group }, only moderators can see a downloaded video until it is approved.
mod-policy-needed = { $n } nodes must approve.
mod-found-in = found in { $title }, { $when }
mod-approved-by = { $n } of { $needed } approvals
mod-by-creator = All videos by { $name } ({ $site })
mod-by-tag = All videos tagged { $tag }
mod-by = by { $name }, { $when }{ $reason }
mod-creator-id = creator { $id }
message-unseen = This video needs approval
message-blocked = This video is blocked
watch-unseen = <b>Only moderators can see this video.</b> { $reason }
watch-blocked = Blocked in { $group }. Only moderators can see this video.
watch-blocked-in-one = { $group } does not show this video.
watch-stays-at-home = { $group } has rejected this video, so it stays on this node.
upload-stays-at-home = The group has rejected this video, so it stays on this node. { $reason }
error-not-shown-yet = The members of the video's group have not approved it yet.
error-talk-off = The group of this video has turned this off.
error-destination-changed = Nothing was sent, because its destination has changed. Check the new destination and send it again.
error-bad-verdict = Select at least one video, creator or tag first.
error-rules-when = Choose which videos need approval.
error-rules-needed = The number of nodes that must approve must be 1 or more.
error-rules-copies = The number of copies must be 1 or more.
error-rules-category = “{ $line }” is not a category. Write a name, a colon and keywords separated by commas, such as Music: vocaloid, utau
error-bad-weight = Trust must be a number from 0 to 100, and the trust needed a number from 1 to 100.
error-myself = You cannot block this node itself.
talk-off = The group of this video has turned comments off.
talk-write = Write a comment
tags-edit = Edit tags
tags-add = Add tags (separated by commas)
tags-remove = Remove tags
tags-what = All members of the group see the change. A group whose admins govern gets it only from the admin of a node that may curate.
tags-only-here = The change applies only on this node. Only the admin of a node that may curate can change tags for the whole group.
error-bad-choice = Select 1 to 200 videos first.
term-group = in { $name }
term-mirrored = From a mirror
term-not-mirrored = Without mirrored videos
sort-here = Most views on this node
sort-site-views = Most viewed on the original site

## Account from another node

moving = I have an account on another node
moving-what = This brings your key, favourites, watch history, subscriptions and lists. Comments that you wrote there stay yours. On the other node, press Export on your account page to get the file.
moving-file = Exported account
moving-go = Move account
error-bad-account = This is not an exported account. Choose the file horahora-account.json.
error-account-here = This account is already on this node. Log in with its name and password.

## Health

health = Health
health-checks = Checks
health-disk = Disk
health-disk-said = { $free } free, including { $kept } kept in reserve.
health-disk-unknown = The free disk space could not be read.
health-disk-full = Downloads are stopped. Delete something, or lower the minimum free disk space in the settings.
health-disk-scarce = The disk is almost full.
health-bucket = S3 bucket
health-bucket-said = { $n ->
    [0] All data is stored in { $url }.
    [one] 1 piece still has to be uploaded to { $url }.
   *[other] { $n } pieces still have to be uploaded to { $url }.
  }
health-bucket-away = The bucket does not answer: { $why }. The node retries automatically. Until then, videos that are only in the bucket cannot play, and new data stays on this disk.
health-folders = Imported folders
health-folders-missing = Missing: { $folders }. Videos that this node cannot read: { $n }.
health-folders-do = Mount the disk. If the folder has moved, import its new path in place. Nothing is downloaded again meanwhile.
health-folders-restored = The restored node cannot find these imported folders: { $folders }.
health-folders-restored-do = Mount the disk, or import the new path in place. Otherwise the node fetches the videos again, also from your encrypted copies. Only videos without another copy stay lost.
health-bytes-in-place = Affected videos: { $n }. The file of “{ $title }” has changed, or is in no imported folder: { $file }. Put it back, or import its new folder in place.
health-bytes-moved = Affected videos: { $n }. The file of “{ $title }” is missing: { $file }. Put it back and run `horahora doctor --repair`, or wait for a member with a copy.
folders-in-place = Used in place. Videos: { $n }.
folders-copied = Copied into the archive. Videos: { $n }.
folders-scanned = Last scan: { $when }.
folders-watched = Later files are imported ({ $audience }).
folders-watched-unconfirmed = Later files are imported, and stay on this node until you confirm their audience ({ $audience }).
folders-ignored = Audience: { $audience }. Later files are not imported.
folders-missing = The folder is missing. Mount its disk, or import its new path.
folders-away = The folder is not connected. The archive has its own copies.
folders-remote = Its file system does not report all changes. The daily scan finds the others.
folders-limited = Some changes are found only daily. Raise the limits fs.inotify.max_user_watches and max_user_instances of the computer.
folders-waiting = Files that are imported when the folder is quiet: { $n }.
folders-delayed = Files that are imported when a friend connects, or when you end the wait on Overview: { $n }.
folders-left = New or changed files that are not imported: { $n }.
folders-scan = Scan now
folders-watch = Import later files
folders-ignore = Ignore later files
folders-undecided = This folder was imported earlier. Should the node import its new and changed files for: { $audience }?
folders-held = New videos that stay on this node until you confirm: { $n }. Sharing cannot always be undone.
folders-held-many = Many files have arrived.
folders-held-link = A new link leads out of the folder.
folders-held-disk = Another disk or folder is at this path.
folders-held-subfolder = A subfolder with a narrower audience is gone, and these files may be from it.
folders-held-restored = This node was restored, and may lack your latest decisions.
folders-files = Show the files
folders-share = Share ({ $audience })
folders-keep = Keep on this node
folders-changed = Files that have changed or vanished: { $n }. Friends keep the old versions. If that was a mistake, put the files back. Otherwise changed files become new versions, and vanished ones are fetched again.
folders-accept = Accept the changes
folders-restore = Put vanished videos back
folders-displaced = Videos that are no longer used in this folder: { $n } ({ $size }).
folders-returning = Videos still to return to this folder: { $n }. Each is written once it has arrived from a friend.
folders-return-failed = The last attempt failed: { $why }
health-refill = Space for a restore
health-refill-said = The missing videos of { $folders } need { $size }, but the data folder has only { $free } free.
health-refill-do = Mount a disk at that path, and choose “Put vanished videos back” in Settings under Storage, or run `horahora folders restore PATH`.
folders-forget = Remove from the list
health-unconfirmed = Videos to confirm
health-unconfirmed-said = New videos stay on this node in { $folders }: { $n }.
health-unconfirmed-do = Share them or keep them on this node, in Settings under Storage or with “horahora folders”.
health-changes = Changed files in folders
health-changes-said = Files have changed or vanished in { $folders }: { $n }. Nothing is imported or fetched for them.
health-changes-do = Put the files back, or accept the changes in Settings under Storage or with “horahora folders”.
health-later = Files to import
health-later-said = New or changed files in { $folders } are not in the archive: { $n }.
health-later-do = Choose whether the node imports later files, in Settings under Storage or with “horahora folders”.
health-unwatched = Folders of earlier imports
health-unwatched-said = The node can import the later files of these folders automatically ({ $n }): { $folders }.
storage-title = Video files
storage-folder = The videos take { $size }. Any player can open their files in { $folder }. Do not change or move them.
storage-in-place = { $size } more are used in place, in { $folders }. Do not delete these files.
storage-unmounted = An imported folder is missing. If it is gone for good, the node can fetch its videos from other members or their sites.
storage-unmounted-go = Give up the missing folders
storage-converting = Writing files in the background. Videos left: { $n }. { $why }
storage-in-advance = Every video is encoded in lower resolutions. They take about { $size }, and several minutes of computing for each minute of video.
storage-on-demand = Lower resolutions are encoded only while a viewer needs them.
storage-too-slow = Videos that this node could not convert as fast as they play: { $n }.
storage-unchecked = Checking in the background whether stored videos play in sync. Videos left: { $n }. { $why }
storage-repairing = Repairing videos from their original files. Videos left: { $n }. They can be watched meanwhile.
health-database = Database
health-database-damaged = These tables have damaged records: { $tables }. Their data is missing, and some functions may fail.
health-database-do = Stop the node and run “horahora rebuild”, or restore a backup. Then check the disk with smartctl.
health-bytes = Stored data
health-bytes-new = Checked in the background, completely about once a month.
health-bytes-read = { $size } checked, finished on { $date }. { $healed ->
    [0] No damage found.
    [one] 1 damaged piece was repaired from another node.
   *[other] { $healed } damaged pieces were repaired from other nodes.
}
health-bytes-reads = Check running since { $date }, { $size } so far. { $healed ->
    [0] No damage found.
    [one] 1 damaged piece was repaired from another node.
   *[other] { $healed } damaged pieces were repaired from other nodes.
}
health-bytes-healed = Unless you changed or deleted a file in the node's folder, the disk may be failing. Check it with smartctl, and make a backup.
health-bytes-lost = { $n ->
    [one] “{ $title }” has damaged parts that no connected node has.
   *[other] { $n } videos, including “{ $title }”, have damaged parts that no connected node has.
} The node repairs them automatically, from a node with a copy or else from their original site. The disk may be failing: check it with smartctl, and make a backup.
health-bytes-damaged = Some data is damaged.
health-bytes-repaired = { $n ->
    [one] 1 damaged video was repaired.
   *[other] { $n } damaged videos were repaired.
}
health-bytes-stopped = The check has stopped: { $why }
health-bytes-stopped-do = The node retries every ten minutes. To retry now, run `horahora doctor --repair`.
health-neighbours = Shared storage
health-neighbours-found = These nodes use the same disk, bucket or files as this node: { $nodes }. Together they count as one copy, and deleting a video may free no space.
health-neighbours-do = For a second copy, add a member with its own disk or bucket. If a node imported the files in place, import them there again without “--in-place”. If one of these nodes no longer exists, delete the file with its ID in the folder “blobs”, or in the bucket's folder “nodes”.
health-restore = Restore
health-restore-disk = If you have a copy of the folder “blobs”, stop the node, put the copy into the data folder and start the node. Otherwise check the videos on the People page, and resume sharing.
health-restore-nodes = The node waits for these nodes to connect: { $nodes }. To continue without them, check the videos on the People page, and resume sharing.
health-decisions = Later decisions
health-decisions-check = The node deletes nothing automatically. Check audiences, accounts and clean-up rules, and mark them as checked on Overview.
health-decisions-wait = If you have put back no older disk image, you can end the wait on Overview.
health-tools = Tools
health-tools-said = { $tools }
health-tools-coming = The tools are being installed.
health-tools-waits = { $name } could not be installed: { $why }
health-tools-do = The node retries automatically. The log has details.
health-net = Other nodes
health-net-said =
    { $n ->
        [one] 1 node is connected.
       *[other] { $n } nodes are connected.
    }
health-net-alone = No other node is connected, so your videos have no other copies within reach.
health-net-do = Invite a member on the Groups page, or paste a ticket into “Add”.
health-net-members = The other members are offline or cannot be reached: { $names }. Copying continues when one connects.
health-absent = Absent members
health-absent-said = Offline for more than three days: { $names }. Their copies count again when they connect.
health-absent-do = Ask them to start their nodes. If a node is gone for good, an admin of the group can remove it.
health-upgrade = Upgrade needed
health-upgrade-said = These nodes run a release below 0.4.0: { $names }. They count as offline, and get no new videos. Their data stays.
health-upgrade-do = Ask their admins to upgrade Horahora. The nodes then catch up automatically.
health-admins = Group admins
health-admins-said = This node is the only admin of { $group }. Without it, nobody can remove members or change the rules. Admins that have long been offline do not count.
health-admins-do = Make a second member an admin on the group's page under Groups. If the admin is lost, a new group can mirror this one.
health-no-admin = Group without an admin
health-no-admin-said = { $group } has no admin. Nobody can change roles or rules, remove members or appoint a new admin.
health-no-admin-do = Create a new group, mirror the old one on the new group's page, and take its archive over. Then invite the members, and leave the old group. See “Takeover” in docs/reference/MIRRORS.md.
health-void = Void admission
health-void-said = The admission of this node to { $group } is void, so its downloads and copies do not count. The member that admitted it had lost that right, or the ticket was used up.
health-void-do = Ask an admin of the group for a new ticket, and join again. To stay outside, forget the group on the group's page under Groups.
health-reach = Reachability
health-reach-open = Nodes on the internet can connect to this one.
health-reach-public = This node has a public address. No connection from the internet has confirmed yet that its port is open.
health-reach-tests-fail = Not known yet: the tests of this node's port keep ending without a result.
health-reach-through =
    { $n ->
        [one] Nodes on the internet can connect to this one through a relay.
       *[other] Nodes on the internet can connect to this one through { $n } relays.
    }
health-reach-closed = This node is behind a router or firewall, so nodes on the internet cannot connect to it directly. It can still connect to them.
health-reach-unknown = Not known yet: no node on the internet has tried to connect to this one.
health-reach-local = This node listens only on this computer, so other computers cannot connect.
health-reach-local-do = To change this, clear “Listen addresses for other nodes” in the settings.
health-reach-router = This node is behind a router. No node on the internet has connected to it directly yet.
health-reach-router-do = The router did not open the port. Turn on UPnP on the router, or forward port { $port } (TCP and UDP) to this computer. Without an open port, two homes can try a reply code on the Groups page.
health-reach-invite-do = The node asks your router to open port { $port } when you invite a node or join a group.
health-reach-mapped = This node is behind a router, which has opened port { $port }. No connection from the internet has confirmed this yet.
health-reach-mapped-do = If other nodes cannot connect, allow port { $port } (TCP and UDP) in this computer's firewall.
health-reach-carrier = This node is behind a carrier's NAT or a second router. Opening a port on your router is not enough.
health-reach-carrier-do = Add a reachable member to your group, or ask your provider for a public IPv4 address. With two routers, forward the port on both. Without an open port, two homes can try a reply code on the Groups page.
health-reach-random = The NAT seems to choose random ports, which often prevents direct connections.
health-reach-pinhole = The router has opened the port for IPv6.
health-reach-do = For direct, faster connections, forward port { $port } (TCP and UDP) on your router to this computer.
health-reach-port = Another program uses port { $port }. This node uses port { $other } now, which changes at every start, so a router cannot forward it. Stop the other program, or set another port under “Listen addresses for other nodes” in the settings.
health-month = Monthly data
health-month-said = { $used } of { $most } used this month.
health-month-do = The node is paused until next month. You can resume it for one day, or change the limit in the settings.
health-notices = Notifications
health-notices-said = A notification could not be sent: { $why }
health-notices-do = Check the notification addresses in the settings. The node retries automatically.
health-cookies = Cookies
health-cookies-said = { $sites }
health-cookies-do = Add new cookies on the Sites page.
health-stalled = Stalled work
health-stalled-copies =
    { $n ->
        [one] 1 video is not being copied to this node, although a member with a copy is connected.
       *[other] { $n } videos are not being copied to this node, although members with copies are connected.
    }
health-stalled-jobs =
    { $n ->
        [one] 1 task has made no progress for an hour.
       *[other] { $n } tasks have made no progress for an hour.
    }
health-stalled-do = The Downloads page and the log show the cause of failed attempts. If there is none, restart the node and report the problem.
health-followed = Subscriptions
health-followed-said = New videos cannot be found in these sources: { $sources }.
health-followed-do = The Downloads page shows the cause for each one. If a source has moved, add its new link and remove the old subscription.
health-requests = Downloads
health-requests-said =
    { $n ->
        [one] 1 recent download has failed.
       *[other] { $n } recent downloads have failed.
    }
health-requests-do = The Downloads page and “horahora downloads” show the reasons.
notice-needs = { $name } needs attention
notice-well = { $name } is OK
notice-hello = Notifications from { $name } are on. You get a message here when something needs attention.
notice-test = Test from { $name }
notice-test-go = Send a test notification
notice-sent = Test notification sent to { $to }.
notice-not-sent = The test notification to { $to } was not sent: { $why }
notice-no-tools = The node is still installing the program that sends notifications. Try again in a few minutes.
notice-late = The service has not answered yet. The Overview page shows later whether the address works.
notice-ended = { $title }: resolved.
daily-title = { $name }: daily news
daily-new = New: { $n }
daily-deleted = Deleted on the original site: { $n }
daily-recovered = Recovered: { $n }
health-key = Key
health-key-said = Another computer is using this node's key, because its data folder was copied. Other nodes reject both computers.
health-key-do = Stop Horahora on one of the two computers. To run a second node there, start it with an empty data folder. It then gets its own key and can join the same groups.
health-https = HTTPS
health-https-pending = The node is getting a certificate for { $url }.
health-https-off = { $url } does not work.
health-https-valid = The certificate for { $url } is valid until { $date }.
health-https-expired = The certificate for { $url } expired on { $date }.
health-https-replace = Renew the certificate and replace its files. The node loads them automatically.
health-https-late = The renewal is overdue. If this message stays, check this computer's clock.
health-https-redirect = HTTP is not redirected to HTTPS. { $advice } If you need no redirect, set https_redirect to none.
health-https-forbidden = The node has no permission for the port ({ $why }). Give the program CAP_NET_BIND_SERVICE, or set https_listen and https_redirect to ports above 1023. Then restart the node.
health-https-port = The port is not available ({ $why }). Stop the program that uses it, or change https_listen or https_redirect. Then restart the node.
health-https-files = Could not load the certificate ({ $why }). Check the files in https_certificate and https_key.
health-https-authority = Could not get a certificate ({ $why }). Check the internet connection and the host name.
health-https-validation = The certificate authority could not reach this node ({ $why }). Point the host name to your public address, and forward port 443 or 80 to this node.
health-https-limit = The number of certificate orders is limited ({ $why }).
health-https-storage = Could not save the keys for HTTPS ({ $why }). Check the free space and the permissions of the data folder.
health-https-retry = { $advice } The next attempt is in { $n } min.
health-clock = Clock
health-clock-said = The clock agrees with those of other nodes.
health-clock-alone = No other node is connected to compare the time with.
health-clock-off =
    { $n ->
        [one] The clock differs from those of other nodes by 1 minute.
       *[other] The clock differs from those of other nodes by { $n } minutes.
    }
health-clock-do = Turn on automatic time synchronisation (NTP) on this computer.
health-copies = Copies
health-copies-said = Videos with enough copies: { $n } of { $all }.
health-copies-do = Lost: { $lost }. Last copy: { $last }. Too few copies: { $few }. The Overview page and “horahora safety” show what helps.
health-backup = Backup
health-backup-said = Last backup: { $date }.
health-backup-left = { $n ->
    [one] 1 member stores an encrypted backup of accounts, lists and settings from { $date }.
   *[other] { $n } members store an encrypted backup of accounts, lists and settings from { $date }.
}
did-backup-left = stored a backup on other members
health-backup-unnamed = The backup at other members is too small to name all unshared videos. Videos that a restore could not list as lost: { $n }.
health-backup-unreachable = A new node could reach none of your friends, because their routers let no new connection in. The recovery phrase alone would restore nothing.
health-backup-never = No backup yet.
health-backup-do = Make a backup, and keep it on another computer or disk.
health-phrase = Recovery phrase
health-phrase-saved = The recovery phrase was saved on { $date }.
health-phrase-unsaved = The recovery phrase is not saved yet.
health-phrase-do = Write the phrase down under “Backup” in the settings. You need it if this node's disk fails.
backup-phrase-about = Other members keep an encrypted backup of your accounts and settings, and your encrypted copies. These 24 words open both. They never change.
backup-no-friends = No other member keeps a backup yet, so the phrase alone restores nothing. <a href="/friends">Invite a member</a>, or download the backup file.
backup-not-sent = No other member has confirmed a backup yet, and the phrase needs one. The node sends one when another member's node connects. If this message stays, read the log.
backup-password = Your password
backup-wrong-password = The password is wrong.
backup-phrase-show = Show recovery phrase
backup-phrase-secret = Write the words on paper, in this order. Anyone with them can impersonate this node, and open every video that has an encrypted copy.
backup-phrase-saved = Mark as saved
backup-file = Backup file
backup-file-about = The node's key, settings and database, without videos. Keep the file on another computer, as safely as a password.
backup-send = Send a backup to members now
backup-send-failed = Could not send the backup ({ $why }). Try again when another member's node is online.
backup-restore = If the disk fails, install a new node. Its set-up page offers to restore this one.
health-backup-go = Download backup
health-time = Over time
health-since = since { $date }, every five minutes
health-top = Top of the chart: { $top }
health-storage = Storage
health-held-curve = stored
health-free = free
health-traffic = Traffic between nodes
health-received = received
health-sent = sent
health-videos = Videos
health-known = all
health-single = only one copy
mod-copies = Copies of each video
mod-copies-what = Number of members that keep each video, including the node that archived it. They are chosen by free disk space. With 1, a video is lost with that node.
mod-exceptions = Exceptions to the number of copies
mod-exceptions-what = One per line: a number, then tag:音MAD, by:niconico/12, site:youtube, votes:10 (or more), request:ID, or a video such as niconico:sm9. The first matching line applies.
outlook-ask = Estimate disk space and time
outlook-lead =
    { $n ->
        [one] With 1 copy of each video:
       *[other] With { $n } copies of each video:
    }
outlook-fetches = { $node } would download { $videos } ({ $size }), which takes { $time } at 10 MB/s.
outlook-nothing = No node would have to download anything.
outlook-lacking =
    { $n ->
        [one] 1 video would still have too few copies, because the group has too few members or too little disk space.
       *[other] { $n } videos would still have too few copies, because the group has too few members or too little disk space.
    }
outlook-spare =
    { $n ->
        [one] 1 copy ({ $size }) would no longer be needed. It is deleted when disk space runs low.
       *[other] { $n } copies ({ $size }) would no longer be needed. They are deleted when disk space runs low.
    }
copy-free = No group of this node requires extra copies of this video. Any node can keep one.
copy-deleted = Not stored here, because someone deleted or blocked it on this node.
copy-blocked = This video is blocked, so its group needs no copies. Stored copies stay until they are deleted.
copy-here = The group keeps { $wanted } copies. One of them is here.
copy-here-lacking = One copy is here. The group wants { $wanted } copies and does not have them all yet.
copy-enough = Not stored here, because other nodes have enough copies ({ $there }). The group requires { $wanted }.
copy-awaited = Not stored here. The group waits for a member or a disk with a copy to return.
copy-others = Not stored here. Other members will store the missing copies.
copy-stalled = Not stored here. The members that could add a copy have made no progress for a day.
copy-no-taker = Not stored here, and no member can add a copy now. The Overview page shows whether members share their storage.
copy-running = This node needs a complete copy. It is being downloaded.
copy-queued = This node needs a complete copy. The download waits for its turn.
copy-deferred = This node needs a complete copy. Another member copies the video first, so that its only holder uploads less.
copy-paused = This node needs a complete copy, but is paused. The download continues after the pause.
copy-no-source = This node needs a complete copy. No connected member has the missing data; the download starts when one connects.
copy-no-space = This node needs a complete copy, but has too little disk space. Free some space, or raise the limits in Settings.
copy-failed = This node needs a complete copy. The last attempt failed, and the next one starts within an hour. { $why }
copy-no-room = The group needs more copies, but this node has too little disk space.
deleted-by = Deleted from this node by { $by } on { $date }: { $reason }
deleted-here = This node deleted its copy.
delete-here = Delete from this node
delete-what = This frees about { $size } on this node. The video is not downloaded again unless someone chooses to keep a copy here.
delete-in-place = The original file ({ $size }) is used in place, and stays in its folder. To free its space or to get rid of it, delete the file yourself.
delete-sure-in-place = Remove the last copy of this version from the archive: { $version }
delete-others =
    { $n ->
        [one] 1 other node has a complete copy.
       *[other] { $n } other nodes have a complete copy.
    }
delete-last = <b>No other connected member has a complete copy. After this, perhaps no one can watch the video any more.</b>
delete-unconfirmed = This frees only the disk of this node. The group then counts the video as missing, and its admins see who deleted it. They can get it back.
delete-sure = Delete the last copy of this version: { $version }
delete-go = Delete
error-last-copy = No other connected member has a complete copy. To delete the last copy, confirm it in the form.
error-busy = The node is processing this video. Try again later.

## API page

api-about = `docs/reference/API.md` explains access, paging and events, and `docs/reference/ERRORS.md` the states and codes. Routes under `/api/v1/` keep their meaning. New fields may be added, so programs should ignore fields that they do not know.
api-about-errors = Every error is a JSON object with `code` and `message`. Unknown paths answer 404 `unknown-path`, unsupported methods 405 `unknown-method`. HEAD works wherever GET does. Times are Unix times in milliseconds unless a field says otherwise.
api-about-access = In the OpenAPI document, `security` lists who can call an operation; one of its entries is enough. An empty entry means everyone who can watch videos on this node. The value of a scheme is the minimum role: `viewer`, `trusted`, `moderator` or `admin`. Operations without `security` are open to everyone.
api-videos = Videos
api-videos-about = The archived videos.
api-requests = Requests
api-requests-about = Requests to archive videos.
api-approvals = Approvals and sites
api-approvals-about = Videos that wait for approval, and the source sites.
api-talk = Comments and votes
api-talk-about = Comments, danmaku, votes and reports.
api-measures = Moderation and health
api-measures-about = Blocks and takedowns, shared blocklists, health, logs, and comments from the original sites.
api-uploads = Uploads
api-uploads-about = File uploads with the protocol tus 1.0.0.
api-account = Account
api-account-about = Your own account.
api-shelves = Favourites, history and lists
api-shelves-about = Your favourites, watch history, subscriptions and lists.
api-playback = Playback
api-playback-about = Your playback positions, and videos to watch later.
api-house = Users and settings
api-house-about = Accounts of all users, access, and settings.
api-groups = Groups
api-groups-about = Other nodes and groups.
api-node = Node
api-node-about = This node.
api-who-admin = admins
api-who-moderator = moderators and above
api-who-trusted = trusted accounts and above
api-who-viewer = viewers and above
api-who-everyone = everyone
api-who-watching = everyone who can watch
api-kind-list = list of
api-kind-map = names, each with
api-kind-bytes = bytes
api-kind-text = text
api-kind-integer = whole number
api-kind-number = number
api-kind-boolean = true or false
api-kind-object = object
api-kind-any = anything
api-kind-or = or
api-kind-null = or null
api-openapi = For programs: <a href="/api/v1/openapi.json">openapi.json</a> (OpenAPI 3.1).
api-parts = Sections
api-parameters = Parameters of { $what }
api-parameter = Parameter
api-place = In
api-type = Type
api-meaning = Meaning
api-needed = required
api-body = Body
api-answers = Responses of { $what }
api-status = Status
api-answer = Response
api-when = When
api-shapes = Types
api-shapes-what = JSON that the API sends and receives
api-properties = Properties of { $what }
api-property = Property
api-optional = optional

## Settings

setting-name = Name
setting-name-help = Shown to other people. Empty: the host name of this computer.
setting-http = Web interface address
setting-http-help = 127.0.0.1:8080: this computer only. 0.0.0.0:8080: everyone who can reach it. A reverse proxy on this computer works with the default. One in a container or on another computer needs an address that it can reach.
setting-trusted-proxies = Trusted proxies
setting-trusted-proxies-help = IP addresses or ranges of reverse proxies on other computers or in containers, one per line. They may name the visitor's address, so that login limits and views count per visitor.
setting-hosts = Host names of the web interface
setting-hosts-help = IP addresses and home network names such as nas, nas.local and nas.fritz.box always work. Add other names here, one per line.
setting-https-host = Host name for HTTPS
setting-https-host-help = For example videos.example.org. Point the name to your public address, and forward port 443 to this computer. The node gets a certificate from Let's Encrypt, and you accept its terms of service (letsencrypt.org/repository). Empty: no HTTPS.
setting-notify = Notifications
setting-notify-help = Phone, chat or email addresses, one per line: ntfy://TOPIC, mailto://NAME:PASSWORD@HOST or any other Apprise URL.
setting-daily-message = Daily message
setting-daily-message-help = Chats that get the new, deleted and recovered videos of your public groups once a day, while visitors can watch. Enter one Apprise URL per line, such as discord://WEBHOOK_ID/WEBHOOK_TOKEN.
setting-total-gb = Storage limit for this node (GB)
setting-total-gb-help = Applies to everything in the data folder together: your videos, copies for groups and the database. At the limit, copies that other nodes have are deleted first. Then new downloads wait. For example 500 or 1.5 TB. Empty: no limit.
setting-keep-free-mb = Minimum free disk space (MB)
setting-keep-free-mb-help = Reserved for everything else on the disk. Below this limit, downloads stop and the web interface shows a warning. Empty: 1,000.
setting-mirror-gb = Storage limit for group copies (GB)
setting-mirror-gb-help = The node keeps copies for its groups until all its stored data reaches this size. 0: no copies. Empty: while there is free space.
setting-failure-domain = Failure domain
setting-failure-domain-help = Nodes that can fail together, such as all nodes in one house, get the same name. Copies are spread over different names. Empty: this node only.
setting-repair-after-min = Replace the copies of an offline node after (minutes)
setting-repair-after-min-help = Other nodes then store new copies of the same videos. Empty: 4320 (three days).
setting-encoders = Parallel encodings
setting-encoders-help = Each uses one CPU core. 0: other group members do the encoding. Empty: one per core, with one core left free, but at most 8.
setting-hardware = Hardware encoder
setting-hardware-help = Uses less CPU, but the files are slightly larger.
setting-choice-hardware-auto = Automatic
setting-choice-hardware-never = None: CPU only, with identical files on every node
setting-av1 = Also encode AV1
setting-av1-help = Smaller files for viewers, but much more work for this computer.
setting-transcode = Encode lower resolutions
setting-transcode-help = Encoding in advance about doubles the disk space. Automatic means on demand.
setting-choice-transcode-auto = Automatic
setting-choice-transcode-on-demand = Only while a viewer needs them
setting-choice-transcode-in-advance = In advance, for every new video
setting-no-rechecks = Check archived videos for changes on the original site
setting-no-rechecks-help = Saves new comments and details, and marks videos that are no longer on the site.
setting-adopt = Copy from other nodes instead of downloading
setting-adopt-help = Which nodes to copy from.
setting-choice-adopt-trusted = Nodes in groups that I joined or follow
setting-choice-adopt-any = Also any other node, once the video is gone from the site
setting-choice-adopt-never = Never: always download from the site
setting-web-archives = Search web archives for missing videos
setting-web-archives-help = archive.org learns which videos this node wants. Videos of private groups are never searched automatically.
setting-hide-adult = Adult videos for visitors and chosen accounts
setting-hide-adult-help = The marks of the site, moderators and uploaders count. A video also stays hidden while its age rating is unknown. Choose the accounts on the People page.
setting-choice-hide-adult-true = Hide them
setting-choice-hide-adult-false = Show them
setting-proxy = Proxy for sites
setting-proxy-help = Used only for video sites, never for other nodes: http://… or socks5://…
setting-allow-private-sources = Allow links to the local network
setting-allow-private-sources-help = Allows links to this computer and to private addresses. Group members could then read what is there.
setting-no-updates = Update yt-dlp automatically
setting-no-updates-help = A new version is used only after it passes a test.
setting-up-kb-s = Upload limit (kB/s)
setting-up-kb-s-help = Shared by all connections to other nodes. Empty: no limit.
setting-down-kb-s = Download limit (kB/s)
setting-down-kb-s-help = Applies to other nodes and to sites separately. Empty: no limit.
setting-month-gb = Monthly data limit (GB)
setting-month-gb-help = Counts downloads from sites and all traffic with other nodes. When it is reached, the node pauses until next month. Empty: no limit.
setting-quiet-hours = Quiet hours
setting-quiet-hours-help = For example 18:00-23:00 or 6pm-11pm, also several. No new downloads or encoding in this time. Videos stay available.
setting-listen = Listen addresses for other nodes
setting-listen-help = Multiaddresses, one per line. Empty: port 4150 over TCP and QUIC.
setting-peer = Nodes to connect to
setting-peer-help = Multiaddresses, one per line.
setting-rendezvous = Find members through the BitTorrent DHT
setting-rendezvous-help = Other computers in the DHT see this node's IP address and when it is online, but no groups or videos.
setting-no-mdns = Find nodes on the local network
setting-no-mdns-help = Uses multicast DNS (mDNS).
setting-no-relay = Relay for nodes behind routers
setting-no-relay-help = Helps these nodes to connect to each other. Uses little bandwidth.
setting-no-port-mapping = Open the port on the router
setting-no-port-mapping-help = Uses UPnP, PCP or NAT-PMP after you invite or join. The web interface stays closed.
setting-public-address = Public address
setting-public-address-help = Host name or IP address for tickets, with an optional port. Empty: found automatically.
setting-stun-servers = STUN servers
setting-stun-servers-help = They see and report the public IP address. One HOST:PORT per line, or none. Empty: public servers.
setting-wrong-address = Enter an IP address and a port, for example 127.0.0.1:8080 for this computer only, or 0.0.0.0:8080 for everyone.
setting-wrong-hours = Enter one or more time ranges, for example 18:00-23:00 or 6pm-11pm.
setting-wrong-number = Enter a whole number, for example 2.
setting-wrong-minutes = Enter a time in minutes or with a unit, for example 90 or 2 hours.
setting-wrong-size = Enter a size with its unit, for example 500 GB or 1.5 TB. A whole number without a unit also works.
setting-wrong-speed = Enter a speed in kB/s or with a unit, for example 2000, 2 MB/s or 16 Mbit/s.
setting-wrong-proxy = Enter the URL of the proxy, for example http://127.0.0.1:3128 or socks5://127.0.0.1:1080.
setting-wrong-text = Use the form that the help of this setting describes.
setting-wrong-range = Enter IP addresses or ranges, for example 192.168.1.2 or 172.18.0.0/16.
setting-wrong-host = Enter host names, for example attic.local.
setting-wrong-multiaddr = Enter multiaddresses, for example /ip4/0.0.0.0/tcp/4150 or /dns4/attic.example/tcp/4150.
setting-wrong-apprise = Enter Apprise URLs, for example ntfy://TOPIC or mailto://NAME:PASSWORD@HOST.
setting-wrong-choice = Choose one of the options.

## Messages of the node. The English texts must be the same as in the code: see web/src/lang/messages.rs

# Downloads and other jobs

reason-link-into-node = it is a link into the data folder of a node
reason-subtitles-limit = The subtitles of one video can have at most 50 files and 32 MiB.
reason-no-usable-copy = No reachable node has a usable copy of this video.
reason-donated-file-gone = The donated file is no longer on this node.
reason-web-miss = This video is not in the web archives.
reason-web-outage = Could not download from the web archives. Try again later.
reason-web-limit = The web archives are limiting requests. The node will retry automatically.
reason-web-login = The web archives cannot be used, because they would receive the login in the setting ytdlp_args. Use cookies instead.
reason-web-rules = The rules of this node or its group exclude this video.
reason-copy-incomplete = The copy on the other node is incomplete or of a different video.
reason-file-changed = The file changed while it was read. The node retries automatically.
reason-filtered-short = Left out: the video is shorter than the minimum length.
reason-filtered-long = Left out: the video is longer than the maximum length.
reason-filtered-word = Left out: the title contains “{ $word }”.
reason-filtered-tag = Left out: the video has the tag “{ $tag }”.
reason-over-limit = Skipped: the video is larger than the size limit of its download.
reason-size-unknown = Download stopped: the site does not report the size of the video, and it filled half of the free disk space. Free some space, then retry.
reason-same-video = This is the same video as { $name }, which is already archived.
reason-archived = This video is already archived.
reason-still-archiving = Another node is still archiving this video. The copy is made when that is done.
reason-left-to-others = Another member has to download this video, because a block covers this node's copy.
reason-stays-deleted = This video was deleted on this node. To store it here again, add its link.
reason-given-up = An admin of the group has given this video up. Only an admin can add it again.
reason-copy-large = This video takes { $bytes } bytes, but { $expected } were reported. To copy it anyway, choose “Keep a copy here”.
reason-folder-of-member = Another member requested a folder on this computer. Only this node's admin may do that.
reason-a-list = This is a list, not a video.
reason-parts = This video has { $n } parts, which are archived as separate videos.
reason-no-rendition = The rendition { $name } cannot be made from this video.
reason-lower-failed = The video plays, but one lower resolution could not be made.
reason-plan = The encoding plan names a missing stream. Please report this bug.
reason-audio-only = The source contains only audio.
reason-unplayable = The original file is stored, but it does not play in the browser.
reason-awaits-encoding = The original file is stored. Browsers need an encoded version, which is not complete yet.
reason-encode-interrupted = The encode was interrupted.
reason-awaits-repair = Audio and video may be out of sync. The node repairs the video from its original file.
reason-repair-failed = Audio and video may be out of sync, and the repair failed.
reason-check-unmounted = Some of them are in an imported folder that is missing. The check continues when the folder is back.
reason-undecodable = ffmpeg cannot decode the file's codec.
reason-internal = An internal error stopped the work. Please report this bug and include the node's log.
reason-no-entry = The database has no entry for this video.
reason-check-limit = The request limit for { $site } allows a check of each subscription every { $n } min.
reason-no-match = The source has no videos that match the options of this download.
reason-no-new-videos = The subscription has no videos yet. New ones that match its options are archived automatically.
reason-kept-at-home = Videos that are not public on their site stay on this node. To share them, open Overview, or run `horahora audience VIDEO --group NAME`.
reason-not-shared = The group lacks videos that this node has for a narrower audience. To share one, use its page, or run `horahora audience VIDEO --group NAME`.
reason-ended-session = The site has ended the session of this node's account. Downloads continue when an admin adds new cookies on the Sites page, or removes the old ones.
reason-unclear = The site calls this video unavailable, without a reason. It counts as gone if that is still so a day later.
reason-blocked = The site also refuses a video that worked before, so it blocks this node. The node will retry automatically. A proxy may help.
reason-media-blocked = The site denies the media of several videos, so it probably blocks this node. The node will retry automatically. A proxy may help.
reason-own-refusal = The site refuses this video, although other videos work. The node will retry automatically.
reason-hidden-entries = The site also counts { $n } entries that it does not list, which are probably hidden videos.
reason-list-count = the site counts { $all }, and the node received { $n }; it reads the list again later
reason-short-download = The site announces { $all } s, and the node received { $n } s.
reason-short-videos = the site announces more than the node received
reason-some-failed = { $n } of { $all } videos could not be archived.
reason-offline = { $name } is offline or has stopped. The download continues when that node does; to download it here, paste the video's link into “Add”.
reason-node-offline = The node that was downloading this video is offline or has stopped. The download continues when that node does; to download it here, paste the video's link into “Add”.
reason-paused = Paused. Resume the download on the Downloads page to continue.
reason-removed = The download of this video was removed.
reason-rejected = A member of the group rejected this video.
reason-does-not-belong = This video does not belong in the group.
reason-rejected-at-home = The group has rejected some of these videos, so they stay on this node. Their pages show the reason.
reason-mirror-held = The group from which this video was mirrored does not show it.
reason-rejected-admin = An admin of the group rejected this video.
reason-approval = Waiting for approval by a member.
reason-approval-new = Waiting for approval by a member: the group has no videos by this creator yet.
reason-approval-some = Waiting for approval: { $n } of { $needed } approvals.
reason-processing = The video is still being processed. Then it waits until a member approves it.
reason-no-holder = No reachable node has a copy (nodes asked: { $n }); it will be fetched when a node with a copy connects.
reason-holders-slow = The nodes with a copy are too slow or stopped sending; try again.
reason-not-in-catalogue = This address is not in the catalogue.
reason-bad-manifest = Invalid manifest: { $why }

# Limits of sites, and cookies

reason-site-limits = { $site } is limiting requests. The node will retry in { $time }.
reason-site-outage = { $site } is down, or this node is offline. The node will retry in { $time }.
reason-site-hours = Requests to { $site } are only allowed at { $hours } (set in config.toml). The node will continue then.
reason-site-requests = Today's request limit for { $site } ({ $n }) is reached. The node will continue tomorrow.
reason-site-bytes = Today's limit of { $n } GB from { $site } is reached. The node will continue tomorrow.
reason-seconds = { $n } s
reason-minutes = { $n } min
reason-proxy = The proxy { $proxy } does not answer. The node will retry automatically.
reason-cookies-help = Adding an account's cookies on the Sites page often helps.
reason-cookies-unread = The cookies in { $file } cannot be read: { $why }. Check `cookies` in config.toml.
reason-cookies-useless = The cookies in { $file } cannot be used: { $why }. Export them again.
reason-login-useless = The site requires a login, but the cookies in { $file } cannot be used: { $why }. Export them again.
reason-login-expired = The site requires a login, but the cookies in { $file } expired { $time }. Export them again.
reason-login-weak = The site requires a login, but the cookies in { $file } are not sufficient or no longer valid. Export them again.
reason-today = today
reason-yesterday = yesterday
reason-days-ago = { $n } days ago
reason-cookies-saved = are saved
reason-cookies-partly = are saved, but some were skipped: { $why }
reason-cookies-bad = cannot be used: { $why }
reason-cookies-expired = expired { $time }; export them again
reason-cookies-expire = expire { $time }; export them again
reason-tomorrow = tomorrow
reason-in-days = in { $n } days
reason-cookies-empty = the file is empty
reason-and-more = and { $n } more
reason-in-line = line { $n }: { $why }
reason-in-cookie = cookie { $n }: { $why }
reason-json-damaged = damaged JSON
reason-json-no-list = the JSON has no list of cookies
reason-cookie-fields = it does not have { $n } fields separated by tabs
reason-cookie-second = the second field is neither TRUE nor FALSE
reason-cookie-fourth = the fourth field is neither TRUE nor FALSE
reason-cookie-fifth = the fifth field is not a time in seconds
reason-cookie-first = the first field is not a site name
reason-cookie-no-name = it has no name
reason-cookie-no-value = it has no value
reason-cookie-control = it has a control character
reason-cookie-no-site = it has no site name
reason-cookies-none = No usable cookies found: { $why }. Export them with a browser extension, as cookies.txt or JSON.
reason-cookies-others = None of these cookies is for { $site }. Export the cookies while that site is open.
reason-cookies-large = A cookie file can have at most { $n } MiB.

# yt-dlp and ffmpeg

reason-no-video = There is no video at this link.
reason-ytdlp-silent = yt-dlp stopped without a result.
reason-ytdlp-failed = yt-dlp could not process this link.
reason-ytdlp-broken = yt-dlp does not run on this node. The node checks it and repairs it automatically if necessary.
reason-ytdlp-not-run = Could not run yt-dlp: { $why }
reason-site-slow = The site was too slow: { $why }
reason-disk-full = This node's disk is full. Free some space; the node then continues automatically.
reason-not-converted = Could not convert this part of the video: { $why }.
reason-disk-failed = This node's disk failed. Check it with smartctl.
reason-local-failed = This node's disk or database failed: { $why }
reason-parts-differ = The parts of this video cannot be joined: some have separate video and audio files, others do not.
reason-parts-not-joined = Could not join the parts of this video: { $why }
reason-not-merged = Could not merge the video and audio files: { $why }
reason-not-one-file = Could not write the video as one file: { $why }
reason-result-short = the result has { $n } of { $all } seconds
reason-result-lacks = the result lacks video or audio
reason-codec = ffmpeg wrote a codec that players do not support.
reason-damaged = The file is damaged: { $why }
reason-private = This video is private on the original site. Only an account that the creator invited can download it.
reason-not-lent = The site requires a login. Members use their cookies for others only if they lend them to the group, and never for lists.
reason-withdrawn = The member that archived this video unshared it from the group. Ask that member to add it again.
reason-announced = This video is not available yet. The node will retry at its announced time.
reason-list-gone = This list is no longer on the original site. If it has moved, archive its new link.
reason-list-incomplete = The list is incomplete: reading stopped after entry { $n }.
reason-checks-fail = The checks for new videos keep failing.
reason-trying-now = The node is trying again now.
reason-rest-hidden = the site does not show it
reason-rest-too-long = a download cannot have more videos
reason-too-many-lists = the source has too many lists
reason-ffmpeg-unread = ffmpeg cannot read it
reason-no-header = it has no header
reason-no-data = it contains no readable data
reason-ffmpeg-failed = ffmpeg did not run: { $why }
reason-ffprobe-failed = ffprobe did not run: { $why }
reason-ffprobe-output = could not read ffprobe's output: { $why }
reason-too-many-pixels = The video has { $width } x { $height } pixels, which is more than players can show.
reason-not-media = ffmpeg cannot open the file as video or audio
reason-check-plays = Check that it plays in a video player.
reason-many-streams = The file has too many streams or frames.
reason-download-original = You can download the original files under Details.

# Imported files

reason-import-not-member = This node is not a member of that group, so it cannot add videos to it.
reason-folder-unread = The folder cannot be read: { $why }. Check its path and permissions.
reason-path-not-local = its address is not a local path
reason-import-after-restore = This node was restored, and has not reached a member of the group since. The import continues when it has, so that videos that you unshared are not shared again. To store the files now, import them for the household.
reason-import-after-start = This node has not reached its friends since it started. New files are imported when it has, so that videos that you unshared are not shared again. To import them now, end the wait on Overview.
reason-download-after-restore = This node was restored or rebuilt, and may lack your later takedowns. The download starts when a member of the group connects. Overview shows how to continue without one.
reason-download-catching-up = This node is still receiving the changes of its group. New downloads wait for up to 30 minutes, because another member may already have the videos.
reason-download-leaving = This node is handing over its videos, so the other members do the downloads of its group.
reason-download-during-public-pause = Public videos are paused, because this node was restored and may lack your later takedowns. To start the download, check the videos on the People page, and resume sharing.
reason-still-written = Another program is still writing { $name }. The import continues when the file is complete.
reason-still-written-more = Another program is still writing { $name } and { $n } more. The import continues when the file is complete.
reason-folder-empty = This folder and its subfolders contain no videos. Check the path.
reason-not-a-video-file = This file does not have the name of a video, and is not a .car file from `horahora export`. For links and subscriptions, use `horahora archive --from FILE`.
reason-not-importable = This file cannot be imported.
reason-folder-useless = No video in this folder can be imported.
reason-files-unknown = the list of the video's files is missing
reason-file-gone = { $name } no longer exists. Import the folder again.
reason-file-differs = { $name } changed after its folder was searched. Import it again.
reason-many-copies = The archive has { $n } copies of this video, which is the limit.
reason-copy-of = a copy of { $video }: { $why }
reason-make-readable = { $name } cannot be read: { $why }. Make it readable, then import it again.
reason-unread = it cannot be read: { $why }
reason-named-unread = { $name } cannot be read: { $why }
reason-not-json = it is not JSON: { $why }
reason-describes-nothing = it does not describe a video
reason-describes-list = it describes a list, not a video
reason-imported-without = its video is imported without it
reason-end-missing = its end is missing; the part before it is imported
reason-unconverted = it is stored, but ffmpeg could not convert it; check that it plays in a video player
reason-no-subtitles = it contains no readable subtitles; it is kept, but not shown
reason-no-danmaku = it contains no readable danmaku; it is kept, but not shown
reason-no-image = it is not an image; a frame of the video is shown instead
reason-being-written = another program is still writing it
reason-file-vanished = it disappeared before it was stored
reason-embedded-secrets = it can contain cookies, a playlist and an IP address, so the node stores its own copy of each such file without them; your files are unchanged, so do not pass them on
reason-import-waits = the import will wait until it is complete
reason-same-file = it is the same file as { $name }
reason-unfinished = its download is not finished
reason-unfinished-as = its download is not finished, as { $name } shows
reason-finish-it = let the program finish it, or delete the partial file, then import the folder again
reason-program-unfinished = a program has not finished it
reason-rename-complete = If it is complete, rename it.
reason-part-missing = the video or audio part is not downloaded yet
reason-temporary = it is a temporary file of the video next to it
reason-merged = the video next to it was merged from it
reason-empty = it is empty
reason-packed = it is packed; unpack it, then import the folder again
reason-packed-subscriptions = it contains subscriptions or a watch history; use `horahora archive --from FILE`
reason-split-file = it is a part of a split file; join the parts, then import the folder again
reason-unknown-type = its type is unknown; if it is a video, give it the extension of its format, then import the folder again
reason-no-such-name = no video has this name; rename the file like its video
reason-other-info = its video has another info.json
reason-not-video = it is not a video
reason-video-missing = the video that it describes is missing
reason-unknown-kind = it contains no known kind of metadata, comments or subtitles
reason-dvd-menu = it is the menu of a DVD
reason-list-of-downloads = it is a program's list of downloads
reason-phone-unfinished = the phone has not finished its download; finish it there, then import the folder again
reason-phone-damaged = it is damaged, so the title and the ID of its video are unknown
reason-its-video-missing = its video is missing
reason-deleted-files = it contains deleted files
reason-earlier-files = it contains earlier versions of files
reason-preview-files = it contains preview images of a program
reason-internal-files = it contains internal data of the system or a program
reason-linked-folder = it is a link to a folder that is scanned anyway
reason-folder-partly = not all of the folder can be read: { $why }
reason-a-folder-unread = the folder cannot be read: { $why }
reason-internal-file = it is an internal file of the system or a program
reason-device = it is a device or a socket, not a file
reason-git-content = its content is not on this computer; fetch it with `git annex get` or `git lfs pull`, then import the folder again
reason-broken-link = it is a link to a file that is missing; connect the disk that has it, then import the folder again
reason-damaged-partly = it is damaged: { $why }
reason-readable-part = only its readable part is imported
reason-stream-piece = it is a piece of the stream next to it
reason-stream-pieces = its stream is saved in { $n } pieces; join them with `ffmpeg -allowed_extensions ALL -i { $name } -c copy film.mkv`, then import the folder again

# Disk space, pauses and programs

reason-total-used = The node uses { $used } of at most { $most } (total_gb).
reason-total-reached = The node's limit of { $most } (total_gb) leaves too little space.
reason-space-needed = { $size } more are needed.
reason-raise-limit = Delete videos or raise the limit in the settings; the node then continues automatically.
reason-reserved = The node's disk has only { $free } free, and { $kept } are reserved (keep_free_mb).
reason-free-space = Free some space; the node then continues automatically.
reason-upload-again = Upload the file again when the node has disk space.
reason-no-data-lost = The disk is full; free some space. No stored data was lost.
reason-month = This node is paused until next month: the monthly data limit (month_gb) is reached.
reason-paused-until = This node is paused until { $clock }: { $why }
reason-by-user = a user paused it
reason-quiet-hours = quiet hours (quiet_hours)
reason-paused-open = This node is paused until a user resumes it.
reason-not-started = could not start { $name }: { $why }
reason-program-not-started = could not start the program: { $why }
reason-stopped-after = the program was stopped after { $time }
reason-stopped-output = the program was stopped because it wrote more than { $n } bytes
reason-killed = the program was killed
reason-program-failed = the program failed ({ $status }): { $output }
reason-program-early = the program stopped too early: { $output }
reason-output-unread = could not read the program's output: { $why }
reason-no-such-file = No such file or directory
reason-permission = Permission denied
reason-no-space = No space left on device
reason-blob-missing = the blob { $cid } is not on this node
reason-blob-damaged = the blob { $cid } is damaged on the disk
reason-the-disk-failed = the disk failed: { $why }
reason-the-database-failed = the database failed: { $why }
reason-record-damaged = a record of the table “{ $table }” is damaged; stop the node and run `horahora rebuild`
reason-bucket = could not access the bucket { $url }: { $why }. The node retries automatically; no stored data was lost.
reason-bucket-keys = no access keys are set. Set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; for the system service, in /etc/default/horahora
reason-watched-today = watched today
reason-watched-yesterday = watched 1 day ago
reason-watched-ago = watched { $n } days ago
reason-not-newest = not the newest video of { $source }
reason-not-among-newest = not among the newest { $n } videos of { $source }
reason-not-watched-day = not watched for 1 day
reason-not-watched = not watched for { $n } days

# Installation of the tools

reason-retrying = Retrying in { $n } s.
reason-not-installed = could not install { $name }: { $why }
reason-no-environment = could not create a Python environment: { $why }
reason-no-pip = could not install pip. On Debian: apt install python3-venv: { $why }
reason-old-pip = could not update pip: { $why }
reason-no-python = yt-dlp needs Python 3.11 or later, which was not found. On Debian: apt install python3-venv
reason-no-pypi = the Python package index pypi.org cannot be reached; check the internet connection
reason-tools-no-space = the disk is full; free 1 GB for the tools
reason-tools-folder = could not write to the tools folder: { $why }
reason-tools-lock = could not lock the tools folder: { $why }
reason-not-created = could not create { $path }: { $why }
reason-old-installation = could not delete an unfinished installation: { $why }
reason-no-binaries = the packages for this type of computer contain no ffmpeg or ffprobe
reason-looking-up = looking up { $name }
reason-getting = downloading { $name }, { $n } of { $all } MB
reason-unpacking = unpacking
reason-environment = creating a Python environment
reason-other-installs = waiting for another node that is installing the tools in the shared folder
reason-ytdlp-not-updated = Could not update yt-dlp: { $why }. Version { $version } stays in use.
reason-newest = could not download the newest { $name }: { $why }
reason-ytdlp-test = yt-dlp { $version } did not pass its test: { $why }
reason-ytdlp-site-test = yt-dlp { $new } did not pass its test for { $site }: { $why }. This site stays with { $old } until a later version passes.
reason-ytdlp-site-link = yt-dlp { $new } could not read a link of { $site }. This site stays with { $old } until the next version is released.
reason-ytdlp-back = yt-dlp { $new } failed where { $old } works. The node uses { $used } until the next version is released.

# Groups and nodes

reason-ticket-expired = The ticket has expired; ask for a new one.
reason-ticket-used = The ticket has already been used; ask for a new one.
reason-ticket-revoked = The ticket was revoked, or the node that created it is no longer in the group. Ask an admin for a new one.
reason-ticket-of-other = only an admin can revoke the ticket of another member
reason-ticket-maker = The node that created the ticket may no longer invite, or this node was removed from the group. A former member needs a ticket for members.
reason-ticket-removed = The node that created the ticket may no longer invite, or this node was removed from the group. A former member needs a ticket for members. No ticket admits a removed node: an admin of the group must run `horahora group role NODE member` with its ID.
reason-ticket-nobody = None of the nodes named in the ticket could admit this node yet. The node retries automatically; one of them must be running and reachable.
reason-not-member = this node is not a member of that group; join it with a ticket first
reason-may-not-invite = this node may not invite to that group: it is not a member, or only admins may invite
reason-ticket-roles = a ticket is for members or followers, at least one; to add an admin, change a member's role afterwards
reason-role-admin = only an admin who is closer to the group's founder than that node can change its role; a lost admin node can be restored with its recovery phrase
reason-role-forked = that node has a conflicting history, so its decisions as an admin would not count; choose another member
reason-role-left = that node has left the group, so it cannot get a role; it needs a new ticket
reason-role-returned = that node has left the group before, so it can never be an admin; choose another member
reason-role-overruled = the decision of another admin about that node takes precedence; ask the admin who is closest to the group's founder
reason-node-not-in-group = that node is not in the group
reason-invite-admin = only an admin can change who may invite
reason-rules-admin = only an admin can change the rules of the group; a lost admin node can be restored with its recovery phrase
reason-upload-known = This file is already in the archive, and others can see it. An admin can change that on the video's page.
reason-upload-audience-denied = Somebody else has already added this video for another audience. Only that person or an admin can share it.
reason-upload-subtitles-denied = Somebody else has already added this video. Only that person or an admin can add subtitles to it.
reason-upload-subtitles-private = This video is already shared, so its subtitles cannot have a narrower audience. Upload them for its audience.
reason-categories = a group can have at most { $n } categories with { $words } keywords each
reason-exceptions = A group can have at most { $n } exceptions.
reason-connects-mirror = only this node brings the take-backs of a private group to its mirror; first end the mirror and delete its videos, or ask the admin of the mirrored group to revoke the consent
reason-last-connecting = only that node brings the take-backs of a private group to this mirror; first end the mirror and delete its videos
reason-may-lack-entries = this node was restored or rebuilt and may lack entries of that node, which would become void; wait until a member connects, or end the wait under Overview
reason-own-group = a node cannot leave its own first group
reason-ticket-days = A ticket must be valid for one second to one year.
reason-ticket-nodes = A ticket must admit at least one node.
reason-backup-nobody = no other member of this node's groups is connected

# Answers to actions

reason-sign-up-closed = Sign-up is closed on this node. Ask its admin for an account.
reason-sign-up-invited = You need an invitation to sign up on this node. Ask its admin for one.
reason-invitation-old = This invitation is invalid or has expired. Ask for a new one.
reason-many-accounts = Too many new accounts. Try again in an hour.
reason-list-full = The list is full: it can have { $n } videos. Remove some first.
reason-many-searches = You have subscribed to { $n } searches, which is the limit. Unsubscribe from one first.
reason-many-lists = You have { $n } lists, which is the limit. Delete one first.
reason-many-tokens = You have { $n } tokens, which is the limit. Revoke one first.
reason-login-link = The node's admin can open the login link that was printed when the node started; `horahora login` prints a new one.
reason-create-account = Create one at /sign-up.
reason-shown-video = Anyone who looks for this video on this node can read it.
reason-shown-page = Anyone who opens the page will see it.
reason-shown-uploader = The user who uploaded the file will see it.
reason-comment-length = The comment is too long. The limit is 4,096 bytes, or about 1,300 Japanese or Chinese characters.
reason-danmaku-length = The danmaku comment is too long. The limit is 256 bytes, or about 85 Japanese or Chinese characters.
reason-position-of-other = The position was not saved, because it belongs to another account.
reason-comment-characters = A comment cannot contain control characters, and a danmaku comment must be one line.
reason-comment-empty = The comment is empty. Enter a text.
reason-reason-length = The reason is too long. The limit is 1,024 bytes.
reason-tag-missing = Enter a tag to add or remove.
reason-many-tags = You can change at most 32 tags at once, each with at most 512 bytes.
reason-file-large = The file is too large. The limit is { $n } GiB.
reason-choose-file = Choose a file first.
reason-form-cut = The form was not received completely. Send it again.
reason-page-large = A page can have at most { $n } bytes.
reason-search-empty = Enter keywords or choose a filter to subscribe to a search.
reason-creators-only = Only new uploads of a creator can be archived.
reason-trusted-only = Only users with the role trusted or higher can archive new uploads.
reason-no-uploads-page = This site has no address with all uploads of the creator.
reason-setting-fixed = { $name } was set on the command line or in the environment. Change it there.
reason-title-filter = A title filter cannot be longer than 512 bytes. Shorten it.
reason-verdict = Name 1 to 200 videos, creators or tags, and give a reason of at most 1,024 bytes.
reason-look-elsewhere = This node did not download this video. Only the node that did can check the original site. If that node is no longer a member, a member that stores the video can.
reason-takeover-not-shown = The group that was taken over does not show this video.
reason-takeover-deleted = The group that was taken over deleted this video on purpose.
reason-redo-elsewhere = This node did not archive this video. Only the node that did can re-encode it.
reason-not-deleted = Nothing was deleted, because some data on this node cannot be read: { $why }. Run `horahora doctor --verify` for details.
reason-delete-stopped = The node stopped before anything was deleted. Delete it again after the restart.
reason-only-words = This video has no video or audio file. Only its details and comments were archived.
reason-ffmpeg-coming = ffmpeg is not installed yet. The node installs it automatically; try again in some minutes.
reason-no-space-for-file = This node does not have enough free disk space to prepare the file. You can download the original files under Details.
reason-upload-longer = The upload is larger than the announced { $n } bytes.
reason-deleted-here = its video was deleted from this node; import this file alone to bring it back
reason-file-given-up = an admin of the group has given its video up; import it for the household to keep it
reason-left-out = { $n } left out: { $names }.
reason-faults = { $n } imported with a fault: { $names }.

## Safety, handovers and sharing

safety = Safety
state-lost = Lost
state-last-copy = Last copy
state-too-few = Too few copies
state-safe = Safe
state-deleted = Deleted
state-blocked = Blocked
safety-means-lost = No member has a complete copy.
safety-means-last = One copy, and no site offers the video.
safety-means-few = Only one copy, or fewer than the group wants.
safety-means-safe = Enough copies, on at least two nodes.
safety-pending = Not stored yet
safety-means-pending = Added, but not imported or downloaded yet.
pending-failed =
    { $n ->
        [one] 1 file could not be imported.
       *[other] { $n } files could not be imported.
    }
pending-failed-do = Downloads shows each cause. Repair or delete the files and import the folder again. Or remove the import: its stored videos stay. Settings > Storage and “horahora folders” name the files of imported folders that cannot be imported, and let you leave them out.
pending-paused =
    { $n ->
        [one] The import or download of 1 video is paused.
       *[other] The import or download of { $n } videos is paused.
    }
pending-paused-do = Resume or remove it under Downloads.
pending-upload =
    { $n ->
        [one] 1 upload is not in the archive yet.
       *[other] { $n } uploads are not in the archive yet.
    }
pending-upload-do = An upload needs all its data, a title and possibly an approval. Its user can finish or remove it under Add.
pending-unlisted = Folders or links are still to be read. They count as { $n } so far.
pending-waiting =
    { $n ->
        [one] 1 video waits for its import or download.
       *[other] { $n } videos wait for their import or download.
    }
pending-waiting-do = Downloads shows the progress, and the reason for each delay. Keep the files of an import until it has ended.
pending-searched = Videos whose encrypted copies are still to be found: { $n }.
pending-searched-do = The node asks each friend who comes online. It stops waiting for a friend after three days, and then lists the rest as lost.
health-copies-pending = The other videos are not stored yet. The Overview page and “horahora safety” show why.
remedy-await-disk = A disk with copies is missing on { $names }. Ask them to mount it. After three days, other members with disk space replace these copies.
safety-empty = The archive has no videos yet.
safety-all =
    { $n ->
        [one] The only video has enough copies.
       *[other] All { $n } videos have enough copies.
    }
safety-few =
    { $n ->
        [one] 1 video has too few copies.
       *[other] { $n } videos have too few copies.
    }
safety-last =
    { $n ->
        [one] 1 video exists on only one disk and on no site.
       *[other] { $n } videos exist on only one disk and on no site.
    }
safety-loss =
    { $n ->
        [one] 1 video is lost.
       *[other] { $n } videos are lost.
    }
safety-loss-with =
    { $n ->
        [one] 1 video is lost. Its last copy was on { $names }.
       *[other] { $n } videos are lost. Their last copies were on { $names }.
    }
safety-share = Safe: { $n } of { $all }.
safety-rescued =
    { $n ->
        [one] 1 video was deleted on its site and is saved here.
       *[other] { $n } videos were deleted on their sites and are saved here.
    }
safety-deleted =
    { $n ->
        [one] 1 video was deleted on purpose or given up, and is not counted.
       *[other] { $n } videos were deleted on purpose or given up, and are not counted.
    }
safety-blocked = Blocked videos, which are not counted: { $n }.
leftovers = Leftovers
leftovers-count = Leftovers of others' videos: { $n }, { $size }
leftovers-about = Their authors have unshared these videos, or their mirror has ended. They stay on the disk, but are not on Home, do not count for safety and get no encrypted copies. Keep a video to make it this node's own, or open it to delete it.
copy-leftover = This video is a leftover: its author has unshared it, or its mirror has ended. It gets no new copies until an admin keeps it.
safety-members = Members
safety-overview = Back to the overview
safety-show-all = Show all
safety-no-videos = No videos.
safety-only-on = Videos that exist only on { $name }
safety-free = { $name } has space for { $free } of further videos, with all their copies.
safety-copies = { $n } of { $wanted } copies: { $names }.
safety-copies-one = The only copy is on { $names }.
safety-copies-none = No member has a complete copy.
safety-copies-former = The last copy was on { $names }, which has left, is offline for more than three days, or fails storage checks.
safety-copies-deleted = The last copy was deleted on purpose, or given up.
safety-of-version = Version { $version }: { $copies }
safety-restoring-label = Being restored
safety-restoring =
    { $n ->
        [one] 1 video is being restored from its encrypted copy.
       *[other] { $n } videos are being restored from their encrypted copies.
    }
safety-encrypted = This node stores the video, and { $name } has proved an encrypted copy.
safety-encrypted-only = Only an encrypted copy is left, on { $name }.
safety-encrypted-phrase = The encrypted copy on { $name } counts once the recovery phrase is saved.
safety-encrypted-unproved = The encrypted copy on { $name } counts once it is proved.
safety-encrypted-audience = The encrypted copy on { $name } counts once that node has the change that hides the video. Until then, a restore would show it to more people.
safety-encrypted-storage = The encrypted copy on { $name } does not count, because it is on the same storage.
safety-encrypted-unreliable = The encrypted copy on { $name } does not count. That friend stops storing it, has left, or fails storage checks.
safety-encrypted-absent = { $name } has an encrypted copy, but is offline for more than three days.
safety-encrypted-locked = { $name } has an encrypted copy, but has frozen it or runs an earlier version.
safety-downloading = It is being downloaded again.
safety-unrestored = Not restored
safety-unrestored-about = The backup has only the names of these videos. Add their files or links again, and check who can see them. Videos that are newer than the backup are not listed.
safety-unrestored-delete = Delete this list
safety-give-up = Give up
undecided-title = Waiting for an admin of the group
undecided-deleted = { $names } deleted the last copy.
undecided-void = { $name } added this video, but lost its membership before that counted.
undecided-hidden = The copy on { $names } is hidden, because it may be forged.
undecided-accepted = The copy is accepted. It returns when { $names } is online and its copy is complete.
undecided-no-holder = The node with the hidden copy has lost it, or is no longer a member either.
undecided-searching = This node fetches it when a volunteer or a mirror with a copy is online.
undecided-other = Ask an admin of { $group } to get it back or to give it up.
undecided-get-back = Get it back
undecided-get-all = Get all back
undecided-confirm = Confirm the deletion
undecided-confirm-effect = No member counts the video as missing any longer, and the group does not get it back.
undecided-accept = Accept the copy
undecided-discard = Discard the copy
undecided-discard-effect = The members delete their hidden copies. This cannot be undone.
undecided-more = Further videos: { $n }. They appear when these are decided.
undecided-unknown = { $video } does not wait for a decision. The list of lost videos shows those that do.
undecided-not-admin = Only an admin of the group can get this video back or give it up. Ask one to open Overview.
overview-unknown = Not known yet
overview-urgent = Urgent
overview-in-progress = In progress
overview-no-verdict = The state of the archive is unknown.
overview-nothing = Nothing to do.
overview-automatic = Some work is not finished yet.
overview-todos = { $n ->
    [one] { $n } thing to do.
   *[other] { $n } things to do.
}
overview-list = Things to do
overview-disk = Videos on this node: { $used }. Space for more: { $left }.
overview-test = Check again
overview-ready = Ready
overview-next-steps = Here are the next steps.
overview-for-others = This node stores { $size } for others.
todo-failed = The list shows each cause. Try again, or remove the download.
todo-approvals = Videos, uploads and suggested links appear only after a review.
todo-unsent = { $n ->
    [one] 1 change is not at another member yet
   *[other] { $n } changes are not at another member yet
}
todo-unsent-why = A restore would lose them. The node sends them automatically while another member with free space is online. A change in a group needs a member of that group.
todo-scan-wait = New files wait for a friend before they are shared with: { $groups }
todo-scan-wait-why = If this node was put back from an older disk image, it lacks your later decisions. It checks that with a friend after each start. If you have put nothing back, you can end the wait.
todo-restored-wait = The restored or rebuilt node waits for a member of: { $groups }
todo-restored-wait-why = Downloads, imports and automatic deletions in these groups continue when a member connects. If you end the wait, videos that you unshared or took down after the backup may be shared again.
todo-stop-waiting = End the wait
todo-log-damaged = Damaged or missing parts of the log of decisions: { $n }
todo-log-damaged-why = Recent changes may be lost. Check audiences, accounts and clean-up rules. Until you mark them as checked, the node deletes nothing automatically.
todo-entries-lost = Unshared changes that did not return: { $n }
todo-entries-lost-why = The latest unshared subscriptions, comments or videos are missing. Add them again. Until you mark them as checked, the node deletes nothing automatically.
todo-videos-kept = Deleted videos that were found and kept: { $n }
todo-videos-kept-why = You may have added them again after their deletion. Unshared videos among them are now Only me. Delete them again, or choose their audience: { $titles }
todo-accept-gaps = Mark as checked
home-unsent = Changes that are not at another member yet: { $n }.
todo-reports = { $n ->
    [one] { $n } report is open.
   *[other] { $n } reports are open.
}
todo-takeover = The mirrored group { $name } has been silent since { $date }.
todo-takeover-why = Your group can take over its subscriptions, so that the archive keeps growing. The next page shows the size.
todo-takedowns = New blocks by the admins of { $group }: { $n }.
todo-takedowns-apply = They apply on this node. No data is deleted. This notice ends after two weeks.
todo-takedowns-ignored = They do not apply on this node automatically. Check whether you want to apply them. This notice ends after two weeks.
todo-reports-why = Users have reported videos or comments.
todo-active = The list shows the progress, and the reason for each delay.
todo-paused = The node is paused. The Downloads page shows until when.
todo-empty = Add a link, files or a folder.
todo-no-friend = No other node keeps copies yet.
todo-add = Add videos
todo-show = Show details
todo-backup = Make a backup
todo-phrase = Save the phrase
todo-members = Show members
todo-handover = A member of { $group } is handing over its videos.
todo-settings = Open settings
todo-log = Open the log
version-name = { $length }, { $height }p, archived { $date }
version-name-audio = { $length }, archived { $date }
remedy-download = The original site may still offer a new download.
remedy-download-go = Download again
remedy-add-again = These videos had no copy at a friend, so the restore could not bring them back. The Overview page lists them for admins.
remedy-decide = An admin of the group decides whether to get these videos back. The list of lost videos shows the reasons.
remedy-find-file = No site offers this version. It returns automatically when a mirror or a former member with a copy connects. You can also look for an unverified copy, or import a file.
remedy-import-again = No copy of this video is left, and no site offers it. Import its file again if you have it.
remedy-import-newer = The newest version of this file was lost before it had a copy, and only an earlier version is left. Import the newer file if you have it. Otherwise choose “Give up” in the list of lost videos. The earlier version stays.
remedy-find-file-go = Upload a file
remedy-create-group = A second copy needs a second node. Invite another person, or another computer of your own.
remedy-add = { $name } keeps copies only of its own videos. Add the videos that are already public or shared.
remedy-private-group = Unshared videos get encrypted copies only in a private group. Create one, and invite a friend.
remedy-turn-on-encrypted = Turn on encrypted copies. Friends then store your unshared videos without being able to see them.
remedy-include-folder = The folder is left out of the encrypted copies. Include it, or copy its files to another disk.
remedy-save-phrase = Save the recovery phrase. Without it, nobody can open the encrypted copies after this node is lost.
remedy-find-keeper = No friend takes an encrypted copy now. The Groups page shows each friend's reason.
remedy-encrypting = A friend gets an encrypted copy automatically while both nodes are online.
remedy-await-audience = It counts as safe once a friend has the change that hides it. Until then, a restore would show it to more people. The node sends it while a friend is online.
remedy-restoring = This node fetches the encrypted copy automatically while the friend is online. The Downloads page shows the progress.
remedy-await-import = Its file has changed, and waits for its import as a new version. If that was a mistake, put the earlier file back.
remedy-undo = A friend still has an encrypted copy of the deleted video. Choose “Undo” under Groups > Encrypted copies before the copy expires.
remedy-unfreeze = Ask { $name } to unfreeze your encrypted copies, or to update the node.
remedy-encrypted-go = Open encrypted copies
remedy-two-copies = { $name } keeps no copies. An admin of the group can turn them on.
remedy-invite = { $name } has too few available members for its number of copies. Invite another node.
remedy-separate = Members that use the same files or bucket count as one copy. Their Overview pages say how to separate them.
remedy-keep = A copy on this node helps.
remedy-copying = This node copies automatically while a member with a copy is online. The Downloads page shows the progress.
remedy-paused = This node is paused or in its quiet hours. It makes its copies afterwards.
remedy-wait = The other members make copies automatically while they are online and have disk space. A member that makes no progress for a day is passed over.
remedy-stalled = No progress for a day: { $names }. No other member can make these copies. Ask them to resume their nodes and to check their Overview pages, or invite another node.
remedy-confirm-version = Its file has changed, and may now be another video. Watch the new version, and confirm it on its page if it is the same video.
remedy-unshare = You have narrowed its audience and deleted it, but other nodes still have it. Unshare it or keep sharing it. Overview leads to this question.
remedy-reconnect = Offline for more than three days: { $names }. Ask them to start their nodes.
copying = Copies in progress
copying-left =
    { $n ->
        [one] { $name } still has to copy 1 video, about { $size }.
       *[other] { $name } still has to copy { $n } videos, about { $size }.
    }
copying-time = Time left: about { $time }, including the usual offline hours.
copying-time-provisional = Time left: about { $time } at the speed so far. Nights offline are included after the first day.
copying-time-unknown = The time left appears after the next copies.
copying-stalled = This member has made no progress for a day, and no other member can make these copies.
copying-by-disk = Carrying a disk is faster. Copy the imported folder, or blobs/videos, to a disk. Then import that folder on the other node, which needs no download for these files.
blank-lost = This video is lost
copies-lost = No copy
card-rescued = Saved from deletion
card-hidden = Blocked
card-taken-down = Blocked completely
home-rescued = Saved from deletion
home-rescued-why = no longer on their original site, but still in this archive
home-listed = Waiting for import
home-listed-why = not stored yet; open one to import it next
listed-is-next = This file is imported next. The page then opens its video.
listed-gone = This file no longer waits for its import. The Downloads page names the files that were left out.
listed-next = Import next
listed-import = Show the import
listed-left = Not stored yet: { $size }.
listed-left-time = Not stored yet: { $size }. Time left: about { $time }.
health-lost = Lost videos
health-lost-do = The node downloads a lost video again if its site still has it. The Overview page lists the videos.
health-disk-missing = The disk with this node's videos is missing at { $folder }. Nothing is stored or deleted.
health-disk-missing-do = Mount the disk. The node then continues automatically.
reason-disk-missing = The disk with this node's videos is missing.
reason-mount-disk = Mount it; the node then continues automatically.
reason-video-lost = This video was archived, but no member has a copy any more. Try again to download it again.
reason-video-deleted-by-member = A member deleted the last copy of this video. An admin of the group can get it back under Overview.
copy-lost = Not stored here, and no member has a copy.
copy-no-holder = The group needs more copies, but no member with a copy is available.
group-no-copies = This group keeps no copies. If a member loses its disk, its videos are lost.
group-no-copies-ask = Ask an admin of the group to change this.
group-two-copies = Keep two copies
group-single-copies = Videos with only one copy: { $n }
group-copies-goal = Copies to keep of each: { $n }
group-brought-requests =
    { $n ->
        [one] 1 subscription or open download moves to the group.
       *[other] { $n } subscriptions and open downloads move to the group.
    }
member-only-here = Only on this member
member-only-none = Nothing
member-handing-over = Handing over
member-encrypted = Your encrypted copies: { $n } ({ $size })
member-encrypted-here = Encrypted copies for friends: { $n } ({ $size })
member-encrypted-ends = Encrypted copies count only while both nodes share a private group. Without another friend, these videos are then not safe.
join-show = Show the group
join-takes-links = Send my new links to this group<small>Otherwise they keep their present audience: { $audience }. Files, and links with a secret, stay out unless you choose the group for them.</small>
preview-title = Join { $name }
preview-later = Not now
preview-space = Disk space on this node
preview-share-encrypted = About { $size } of the { $free } that are free, with { $encrypted } of encrypted copies
preview-share = About { $size } of the { $free } that are free
preview-unknown = If this group is public, everybody will see the videos that you add, and it stores no encrypted copies.
preview-offline = No member of this group can be reached now. You can join anyway, and your node keeps trying.
preview-declined = A member is online, but has declined this ticket. It is probably used or revoked, so ask for a new one. If you try to join anyway, you see the exact reason.
preview-too-large = This node has less free space than its share. It copies only what fits.
preview-public = This group is public. Everybody will see the videos that you add to it.
preview-port = When you join, the node asks your router to open its port for other nodes, but not for the web interface.
group-link = Follow link
group-mirror = Mirror another group
group-mirror-why = The members of this group copy the other group's videos, and follow its new ones. No site is asked. A mirror can also take over a group that has lost its admin.
group-mirror-source = Follow link, or the name of a group on this node
group-mirror-tag = Only this tag (optional)
group-mirror-creator = Only this creator, as site/ID (optional)
group-mirror-start = Start mirror
group-mirror-of = Mirror of { $name }
group-mirror-by = Mirrored by { $name }
group-mirror-unnamed = a private group
group-mirror-reported-why = The mirror reports these numbers itself. Its copies never count as safe here.
group-mirror-only = Only { $scope }
group-mirror-progress = { $mirrored } of { $n } mirrored
group-mirror-current-why = New videos are copied automatically.
group-mirror-copying-why = The other videos wait for a member with disk space, and for a node that has them.
group-mirror-empty-why = No matching videos are known yet. They arrive when a member of the other group is online.
group-mirror-withheld = Videos that are blocked, unshared, deleted or lack their owner's consent: { $n }.
group-mirror-private = Private group
group-mirror-private-why = Only members that are also in the other group copy and count its videos.
group-mirror-revoked = No consent
group-mirror-revoked-why = The private group has revoked its consent. End the mirror, or ask its admin.
group-mirror-end = End mirror
group-mirror-end-title = End the mirror of { $name }
group-mirror-end-why = The group can keep the mirrored videos as its own, or delete them on all members. Videos that would be deleted: { $n }. Those of a public source stay on nodes that use them.
group-mirror-last-copies = Videos of which no other copy is known: { $n }. Deleting them cannot be undone, and needs your confirmation.
group-mirror-end-keep = End and keep videos
group-mirror-end-delete = End and delete videos
takeover = Take over
takeover-title = Take over { $name }
takeover-why = Your group continues the subscriptions of { $name }, applies its decisions, and keeps its videos. The mirror still copies the remaining videos, and take-backs still apply. Where { $name } is this node's default for new videos, your group takes its place.
takeover-copied = Already copied
takeover-to-copy = Still to copy
takeover-to-download = Still to download
takeover-amount = { $n } ({ $size })
takeover-estimate = about { $n } ({ $size })
takeover-unread = Subscriptions of unknown size
takeover-withheld = Videos that are not copied
takeover-rejections = Rejections and blocks to add
takeover-takedowns = Blocks on single nodes to add
takeover-approval = Approval
takeover-approval-added = New videos will need approval, as in the other group
takeover-active = Subscription
takeover-paused = Paused subscription
takeover-secret = Left out, because the link is not public
takeover-outside = Left out, because it is outside the mirror's tags and creators
takeover-no-subscriptions = There are no subscriptions to add.
takeover-cancel = Cancel
takeover-done = Taken over. Its videos are this group's own.
takeover-no-mirror = Only a mirrored group can be taken over. Start a mirror of that group first.
takeover-unreadable = This node has no entries of that group. Wait until one of its members is online. Only a member of a private group can take it over.
takeover-still-copying = Cannot take over the private group yet, because members outside it would download its videos again. Wait until the mirror has copied them. Videos left: { $n }.
group-mirror-consent = Give consent
group-mirror-consent-id = ID of the private group that may mirror this one
group-mirror-consent-why = Another private group can mirror this one with your consent. All its members and their accounts may then see the videos and their comments. To mirror a private group yourself, send its admin this ID:
group-mirror-consented = { $name } may mirror this group
group-mirror-with-personal = The personal videos of this node are included.
group-mirror-without-personal = The personal videos of this node are not included.
group-mirror-personal-yes = Include my personal videos
group-mirror-personal-no = Unshare my personal videos
group-mirror-revoke = Revoke and delete copies
group-mirror-itself = A group cannot mirror itself. Choose another group.
group-mirror-bad-source = Could not find exactly one group with this name. Paste its follow link. For a private group, join it with a ticket first.
group-mirror-bad-scope = Could not read the tags and creators. Enter at most 64, and write a creator like niconico/12.
group-mirror-unknown = This group does not mirror that group. Check the list of its mirrors.
group-mirror-bad-consent = Could not change the consent. Enter the full ID of the other group, and say whether it is allowed.
group-mirror-needs-no-consent = Anybody can mirror a public group. Send its follow link instead.
group-mirror-wider = A public group cannot mirror a private group. Use a private group for the copies.
group-mirror-no-consent = A private group cannot be mirrored without its admin's consent. Ask the admin to give it for the ID { $id }.
group-mirror-no-size = The size is unknown, because no member of that group has reported it. You can start anyway.
group-mirror-admins-only = Only an admin of the group can decide about its mirrors.
group-link-make = Get follow link
group-link-title = Follow link for { $name }
group-link-why = Anyone with this link can follow the group, but cannot add videos. The link does not expire. It shows the addresses of this page and of up to three members.
group-link-computer = The members' addresses work only on this computer. Let this node listen on a network address, then get a new link.
group-link-network = The members' addresses work only in this network. Forward the node's port on your router or invite a reachable member, then get a new link.
group-link-local-page = This page has a local address, so others cannot open the link in a browser. They can paste it into their node. Post the whole text, which explains this.
group-link-text = Text for a post
group-link-post = Watch and help to keep “{ $name }” with Horahora, a self-hosted peer-to-peer video archive. Open this link, or paste it into “Add” on your node.
group-link-copy-text = Copy text
group-link-copy = Copy link
group-link-no-visitors = Visitors see no videos at the follow link, because this node needs an account. <a href="/people#access">Let visitors watch</a>
group-follow-title = Follow { $name }
group-follow-videos = Show the videos
group-follow-known = This node already has this group. It is listed on the Groups page.
group-follow-why = Following lists the videos of this group on your node. Other groups of its members are not followed. The members see your node's address. You can stop on the group's page under Groups.
volunteer-give = Give disk space
volunteer-optional = Disk space (optional)
volunteer-size = Storage limit for this group (GB)
volunteer-notice = With a size, this node stores the group's most endangered videos and serves them. They are public: any node can fetch them from your address, and everybody who can watch on this node sees them. Videos that the group has blocked or has not approved are neither fetched nor served.
volunteer-uploads = Also store files that members uploaded or imported. No site has checked them.
volunteer-lower = A smaller size deletes the copies that no longer fit, and 0 deletes all. The node asks before it deletes a last known copy.
volunteer-save = Save size
volunteer-forget = Unfollow and free the space
volunteer-bad-size = Enter the size as a number of gigabytes, for example 500.
volunteer-starting = This node gives { $size }, and is choosing videos.
volunteer-stored = Videos stored as a volunteer: { $n }, { $used } of { $size }.
volunteer-fetching = More are being fetched.
volunteer-full = No further video fits. More endangered videos replace safer ones.
volunteer-no-space = This node has too little space for more. Free some disk space, or raise the storage limits in Settings.
volunteer-offline = Fetching continues when a member with further videos is online.
volunteer-complete = No video is waiting. New ones follow automatically.
volunteer-withheld = Stored videos that the group has blocked: { $n }. This node no longer serves them.
volunteer-last-title = Last known copies
volunteer-last-why = Videos that no connected member has: { $n }. If this node deletes them, they may be lost for good.
volunteer-last-keep = Keep the videos
volunteer-last-delete = Delete the last copies
volunteers-of-group = Volunteers: { $n }, offering { $size }. Videos that they report: { $videos }. These copies are extra and do not count as safe.
error-cannot-volunteer = A node can volunteer only for a public group of which it is not a member. Members already store copies.
error-last-known-copies = This would delete last known copies, so nothing was changed. Change the size on the group's page under Groups, which names them.
reason-source-objects = The group has blocked or rejected this video.
group-follow-go = Follow group
group-follow-later = Not now
group-follow-offline = There is no preview, because no member in the link is reachable. You can follow anyway. The videos appear when a member is online.
group-follow-unsupported = There is no preview, because the members in the link run an earlier version or no longer have the group. You can follow anyway.
handover-only-there =
    { $n ->
        [one] 1 video of the group exists only on this member.
       *[other] { $n } videos of the group exist only on this member.
    }
handover-first = The other members make copies first.
handover-and-leave = Hand over, then leave
handover-and-remove = Hand over, then remove
handover-and-demote = Hand over, then make it a follower
handover-skip =
    { $n ->
        [0] Skip the handover
        [one] Skip and lose 1 video
       *[other] Skip and lose { $n } videos
    }
handover-again = Try again
handover-cancel = Cancel
handover-copying = { $name } is handing over its videos before it leaves the group. Copied: { $done } of { $all }. Left: { $size }.
handover-demoting = { $name } is handing over its videos before it becomes a follower. Copied: { $done } of { $all }. Left: { $size }.
handover-offline = The handover waits for a connection, and then continues automatically.
handover-no-space = The handover waits, because no other member has disk space for these videos. Raise a budget, free disk space, or invite another node.
handover-declined = The handover waits, because the other members have deleted these videos, or their limits exclude them. Keep a copy on another member, raise a budget, or invite another node.
handover-paused = The handover waits, because this node is paused. It continues when the pause ends.
handover-waiting =
    { $n ->
        [0] { $name } is waiting to leave the group, until the other copies are proved.
        [one] { $name } is waiting to leave the group. 1 video exists only on this member.
       *[other] { $name } is waiting to leave the group. { $n } videos exist only on this member.
    }
handover-by-admin = { $name } is handing over its videos, because { $admin } removes it or makes it a follower. Videos only on this member: { $n }.
handover-stalled = The handover waits, because nothing is being copied. The other members may lack disk space, be paused, or run an earlier version.
proof-progress = Checking every byte of the other copies: { $done } of { $all }.
handover-proving = { $name } is about to leave the group. { $progress }
handover-unproven = The handover waits for other members to prove their copies.
handover-leaving = { $name } is about to leave the group.
handover-encrypted = The handover waits for the encrypted copies of { $names }, until they are restored or another friend has them. Videos left: { $n }.
handover-offline-members = Offline: { $names }.
handover-expired = Could not complete the handover, because it made no progress for 30 days. Videos left: { $n }. The member is still in the group.
delete-running = This video is being deleted. Show the progress
delete-background = The video is deleted when another member has proved its copy. This continues if you leave this page or restart the node.
delete-waiting = Waiting
delete-waiting-why = The member with the other copy is offline. The deletion continues when it is back.
delete-failed = Not deleted
error-deletion-cancelled = The deletion was cancelled or replaced by a later one.
safety-withheld = { $name } no longer shares the group { $group } with this node, so its copies do not count. Ask an admin of the group whether this node was removed.
reason-other-copy-damaged = Another member's copy is damaged or incomplete, so this is the last copy. Its repair has started; try again later.
reason-too-full-to-delete = The disk is too full to record a deletion. Free 64 MB outside Horahora, then delete the videos again.
delete-wanted-listed = Delete it although it is a favourite or in a list
delete-wanted-later = Delete it although somebody wants to watch it later
delete-wanted-unfinished = Delete it although somebody has not finished it
error-video-wanted = Somebody on this node wants to keep or watch this video. To delete it anyway, confirm it in the form.
error-bad-safety = This safety state does not exist.
error-handover-failed = The videos could not be handed over. The member is still in the group.
error-verdicts-undecided = Nothing was changed, because the member has approved or rejected videos. Choose whether these verdicts stay.
error-departure-unconfirmed = The group would lose its last admin or a hidden copy. Confirm that to continue.
upload-public = Everybody will see these videos, unless you choose another audience first.
audience-only-node = Accounts on this node
audience-only-me = Only me and the admins
audience-only-me-files = “Only me” is for uploads, video files and folders. Keep this video on this node, then limit it on its page.
audience-owner = Only me
audience-owner-long = Only the uploader and this node's admins can watch. Other nodes get at most an encrypted copy.
audience-limit = Show only to the uploader and admins
audience-show-to-node = Show to the accounts on this node
audience-everybody = Everybody
audience-everybody-no-group = Everybody, outside any group
audience-if-public = Everybody, if public on its site
audience-public-group = Everybody: public group { $name }
audience-private-group = Friends: { $name }
audience-removed-group = A group that is no longer on this node
audience-public = Everybody
audience-group = Friends
audience-private = Household
audience-public-long = Anybody who knows the address of a node with this video can watch and copy it.
audience-group-long = Only the nodes in { $names } get this video.
audience-private-long = Only people with an account on this node can watch. Other nodes get at most an encrypted copy.
audience-group-unnamed = The nodes of a private group also get this video.
restriction-accounts = Accounts
restriction-adults = { $audience }, adults only
restriction-adults-long = The video is adult, so this node hides it from visitors and chosen accounts.
restriction-unrated-long = This node hides the video from visitors and chosen accounts until its age rating is known.
restriction-moderators = Only moderators
restriction-moderators-long = On this node, only moderators can watch the video.
restriction-nobody = Nobody
restriction-nobody-long = The video is blocked completely, so nobody can watch it on this node.
restriction-elsewhere = Other nodes may still show it to everybody.
audience-take-back = Unshare from the group
audience-take-back-limits = Unsharing first checks this node's copy, which can take minutes. Members then delete theirs. Nodes with an old version, former members and dishonest nodes may not.
audience-stays = The group keeps this video, because it is not personal or this node is no longer a member.
audience-group-work = The group { $name } archives this video together, so it stays public. An admin of the group can block it.
audience-group-work-move = The group { $name } archives this video together, so it stays public. Leave public videos public to add it anyway.
audience-back = Return to the video
audience-offline-members = The video is unshared, but this node could not reach { $names }. Their users can watch it until their nodes connect to the group again.
audience-take-back-waits = Some members still have the video
audience-former-group = Could not unshare this video from a group of which this node was no longer a member. Members may still have it, and those of a public group offer it to everybody. Ask them to delete it.
share-link-no-version = The file of this video has changed. Share links work again when an admin has confirmed the new version on this page.
versions-changed = The video or audio in this file changed on { $date }. It may be another video under the old name.
versions-no-links = Share links open the new version after you confirm it.
versions-withheld = If you confirm the new version, share links open it, and it is shared with: { $groups }.
versions-kept = This node keeps the older version safe until you confirm. The details of the video link to it.
versions-confirm = Confirm the new version
versions-separate = Another video: keep both
versions-limit = Keep the folder's audience
versions-older = The older version of { $date } ({ $length }) is still shared with: { $groups }.
versions-not-safe = The newest version has too few copies. If you unshare the older one now, one broken disk can lose this video.
versions-take-back = Unshare the older version
versions-take-back-anyway = Unshare it anyway
todo-version = The file of “{ $title }” has changed.
todo-version-why = Watch it, and confirm that it is the same video. Videos that wait: { $n }.
todo-overwritten = The file of “{ $title }” was overwritten. Its earlier content is lost.
todo-versions = New versions that wait for your confirmation: { $n }.
todo-versions-why = If you have transcoded these files, confirm all at once. They get the groups and share links of their earlier versions. Videos that you may have unshared keep waiting. With another length: { $other }. With lost earlier content: { $lost }.
versions-confirm-all = Confirm all
versions-lost = The earlier version of { $date } ({ $length }) is lost. Its file was overwritten, and no copy is known.
did-confirm-versions = confirmed all new versions
health-overwritten = Overwritten videos
health-overwritten-said = Overwritten files whose earlier content has no known copy: { $n }.
health-overwritten-do = If that was a mistake, restore the file from a recycle bin or a backup. Otherwise confirm the new version on its page or with `horahora versions`.
error-unknown-version = This node has no such version of the video. Reload the page.
error-version-replaced = A later version has replaced this one. Reload the page, and watch the newest version.
error-version-not-older = Only an older version of a personal video can be unshared.
error-version-not-safe = The newest version has too few copies, and the members would delete the older one. Wait until the video is safe.
group-kept-personal = Personal videos: { $n }.
group-kept-subscriptions = Unshared subscriptions and lists, with their future videos: { $n }.
group-kept-from-sites = Videos from sites that only the accounts on this node see: { $n }.
group-kept-unconfirmed = These videos stay here until you confirm their new versions: { $titles }.
group-kept-why-public = They were not added. The group is public, so everybody could watch them. Encrypted copies protect them without sharing.
group-kept-why = They were not added. In the group, its members could watch them. Members can invite others, unless the group rules forbid it. Encrypted copies protect them without sharing.
group-none-selected = No video was selected. Tick the videos that the group may have.
group-add-all = Add all
group-add-selected = Add selected
group-kept-more = Not listed: { $n }. “Add all” includes them. To choose among them, use “Select” on the Search page.
group-kept-watch = Open
group-keep-here = Keep them here
bulk-only-node = { $audience }: unshare from the public, and personal videos also from groups
error-private-video = The video is for the household only. Confirm the move in the form, or move the video on its own page.
error-no-intact-copy = This node has no complete, intact copy, so the video stays in its group. The node now fetches the missing data. Try again afterwards.
audience-withdraw = Unshare from the public
audience-publish = Show to everybody
audience-publish-effect = Anybody with this node's address could watch and copy it, without an account. You cannot remove the copies that strangers make.
audience-publish-title = Publish a personal video?
audience-add = Add to { $name }
audience-add-public = Add to { $name }, where everybody sees it
sharing = Shared videos
sharing-review = Review
home-review-sharing = Strangers who know this node's address can watch videos of this node, including earlier uploads.
home-episodes = Next episodes
home-own-public = Public videos of this node
home-mirrored = Mirrored by { $name }
sharing-nothing = Strangers see nothing that this node has archived for itself.
sharing-counting = The public videos are being counted. Reload the page for the current numbers.
sharing-public =
    { $n ->
        [one] Strangers can see 1 video. Public downloads: { $requests }.
       *[other] Strangers can see { $n } videos. Public downloads: { $requests }.
    }
sharing-how = Any node that knows this node's address can list, play and copy them. It needs no account and no ticket.
sharing-withdraw-all = Unshare everything
sharing-withdraw-personal = Unshare only these
sharing-paused = Public videos are paused after a restore, because some may have been unshared since the backup. Only users and group members get them. Downloads for public groups may wait too.
sharing-resume = Resume sharing
sharing-in-group = Videos from this node: { $n }. Personal, or not shared before: { $personal }. Downloads and subscriptions: { $requests }.
sharing-links = New links are visible to
sharing-files = Imports that name no audience are visible to { $audience }.
sharing-kept = Videos that stay on this node, because nothing shows that they are public on their site: { $n }.
sharing-by-default = Personal videos that an earlier version has shared, perhaps without asking, or that were uploaded again for a narrower audience: { $n }.
sharing-take-back = Unshare them
sharing-keep-shared = Keep them shared
sharing-by-others = Personal videos that other members downloaded for links that an earlier version has shared, perhaps without asking: { $n }. This node cannot unshare them itself. An admin who governs their group can block them.
sharing-by-others-link = { $names } can unshare it after you unshare your link. The video then stays in your household and in theirs.
sharing-by-others-ask = Your link is unshared, but the group still has the video. Ask { $names } to unshare it on its page. That needs version 0.5.0 or later.
sharing-by-others-kept = { $names } cannot unshare it while a list or another member wants it.
sharing-own-copy-first = This node first copies these videos for its household, and has not finished. That needs an online holder, and waits during a pause. Try again afterwards.
sharing-withdraw-links = Unshare my links
group-takes-links = Send my new links to this group<small>Otherwise they keep their present audience. Files, and videos that are not public on their site, stay out unless you choose the group for them.</small>
follow-audience = New videos are visible to { $audience }
audience-moved = Its file was moved, imported or uploaded for a narrower audience, which limits the video on this node only. Overview asks whether to unshare it from other nodes.
audience-holders = These nodes still report a copy: { $names }. Members delete a personal video when they are next online.
member-remove-connecting = This group mirrors a private group, and this is the last known member of both. Without it, no unsharing or revocation reaches the mirrored videos. End the mirror and delete its videos first.
group-mirror-unconfirmed = { $name }: the revocation is unconfirmed
group-mirror-unconfirmed-personal = { $name }: the revocation for this node's personal videos is unconfirmed
group-mirror-unconfirmed-why = No member of that group has answered yet, so it may still have the videos. If this stays, ask its admin to end the mirror and delete them. Nodes with an earlier version do not answer.
group-mirror-preview = Show the size
group-mirror-into = Copied into
group-mirror-free = Available on this node
group-mirror-part = These figures are for the whole group. The mirror copies only { $scope }.
group-mirror-too-large = This node has too little disk space for all videos. The members copy only what fits.
group-mirror-over-budget = The present limit leaves only { $room } for the mirror. Raise it to store all videos on this node.
group-mirror-budget = The limit includes the { $used } that the group already uses here. Empty: the mirror gets up to { $room }, a tenth of the free space.
group-mirror-budget-set = The limit includes the { $used } that the group already uses here. It leaves { $room } for the mirror.
group-mirror-adult = The number of videos may leave out adult ones, which a mirror copies too. Settings can hide them from chosen accounts.
group-mirrors = Mirrors
folders-held-hidden = They are hidden files, or in a hidden folder.
folders-held-unconfirmed = An earlier version chose the group of this folder. Sharing confirms it, also for later files.
folders-exposed = Shared videos that are now hidden or have a narrower audience: { $n }. Other nodes still get them. Unsharing makes the members delete their copies of personal videos, even of those that you have deleted from this node.
folders-kept-by-group = Some of these videos stay in their groups, because they are public on their sites, another member has added them, or this node has left the group.
folders-skipped = Files and subfolders that may be videos, but cannot be imported: { $n }. They count as not stored until you fix them or leave them out.
folders-leave-out = Leave them out
folders-take-back = Unshare them
folders-keep-shared = Keep sharing them
health-exposed = Videos to unshare
health-exposed-said = Other nodes still get videos whose files are hidden or have a narrower audience, in { $folders }: { $n }.
health-exposed-do = Unshare them or keep sharing them, in Settings under Storage or with “horahora folders”.
sharing-keep = Keep them public
sharing-limits = Users with an account still see unshared videos, and groups keep theirs. Copies that other nodes have made stay there. Nodes with an earlier version keep the titles.
sharing-personal =
    { $n ->
        [one] 1 public video is personal, such as an upload, or was not shared before.
       *[other] { $n } public videos are personal, such as uploads, or were not shared before.
    }
sharing-postponed = Unshared videos: { $done }. Videos that are still public, because only other nodes store them: { $n }. This node now fetches them. Unshare them again afterwards.
sharing-withdrawn =
    { $n ->
        [one] 1 video is no longer public.
       *[other] { $n } videos are no longer public.
    }
setup-publish = Who sees videos outside your groups?
setup-publish-no = Only this node's accounts<small>Also right for a node that serves a community, because each group has its own audience.</small>
setup-publish-yes = Everybody<small>Anybody with this node's address can get the videos that are public on their site. Personal videos, such as uploads, stay on this node.</small>
setup-home-network = Open this node to my home network<small>Phones, TVs and other computers can then open it, and log in with an account. Otherwise only this computer can.</small>
setup-home-opened = Your node is open to the home network
setup-home-address = On other devices, open { $address } and log in.
setting-publish = New videos that everybody may see
setting-publish-help = This concerns links. Videos for a group go to that group instead.
setting-choice-publish-nothing = None: only people with an account here see them
setting-choice-publish-public-videos = Videos that are public on their site
setting-choice-publish-everything = All videos, including unlisted and paid ones
health-encrypted = Encrypted copies
health-consent = A friend asks for disk space
health-consent-do = Turn encrypted copies on, or decline. You cannot see the videos.
health-large-deletion = A friend deletes many copies
health-stored = Copies for friends
encrypted-about = Friends store your Household and Only me videos without being able to see them, and you store theirs.
encrypted-visible = They see only the number, rough sizes and times. Your recovery phrase opens all your copies.
encrypted-agree = Exchange encrypted copies
encrypted-own-size = Your videos: { $n } ({ $size }).
encrypted-friend-size = Your friend's videos take up to about { $size } on this node.
encrypted-unsaved = Could not save the choice about encrypted copies: { $why }
encrypted-on = Encrypted copies are on.
encrypted-unneeded = Encrypted copies are on. No video of this node needs one.
encrypted-off = Encrypted copies are off. Your Household and Only me videos: { $n } ({ $size }).
encrypted-progress = Videos with an encrypted copy: { $n } of { $all } ({ $copied } of { $size }).
encrypted-no-friend = Copying begins when a friend joins your private group.
encrypted-left-out-videos = Videos in left-out folders: { $n }.
encrypted-turn-on = Turn on
encrypted-decline = Decline
encrypted-at-friends = Your copies
encrypted-at-friend = Stored videos: { $n } ({ $size }).
encrypted-offline = Their node is offline. Copying continues when it is back.
encrypted-upgrade = { $name } needs an upgrade before it can store encrypted copies again. Ask them to upgrade.
encrypted-not-agreed = { $name } has not agreed. Ask them to choose “Turn on” under Groups > Encrypted copies.
encrypted-full = { $name } is full, and your copies need { $size } more. Ask them for more disk space, invite another friend, or leave a folder out.
encrypted-frozen = { $name } has frozen your copies, so this node can neither fetch nor delete them. Ask them why.
encrypted-ending = { $name } stops storing your copies on { $date }. Another friend with disk space takes them over. Invite one if there is none.
encrypted-ended = { $name } has stopped storing your copies. Another friend with disk space takes them over. Invite one if there is none.
encrypted-former = { $name } shares no private group with this node, so these copies do not count. Invite them or another friend.
encrypted-deletions = Deleted videos that you can bring back: { $n }
encrypted-undo-until = { $size }. Your friend stores the copy until { $date }.
encrypted-undo-unsent = { $size }. The 30 days begin when your friend's node is online.
encrypted-undo = Undo
encrypted-undo-all = Undo all
encrypted-not-deleted = This video has no deletion that can be undone.
encrypted-left-out = Left-out folders: { $n }
encrypted-folder = Folder on this node
encrypted-folder-hint = Its videos get no encrypted copies, so back them up yourself. Existing copies stay.
encrypted-leave-out = Leave out
encrypted-include = Include again
encrypted-no-folder = This node has no such folder. Enter its whole path, such as /mnt/nas/films.
encrypted-not-left-out = This folder is not in the list of left-out folders.
encrypted-unknown = This node stores no encrypted copies for that node.
encrypted-same-node = Choose the friend's new node. To trust the old one again, unfreeze it.
stored-size = Stored copies: { $n } ({ $size }).
stored-incoming = Being copied: { $size }.
stored-damaged = Damaged copies: { $n }. They are repaired when your friend's node is online.
stored-wanted = { $name } would like to store about { $size } of encrypted copies on this node.
stored-missing = { $size } of the copies from { $name } do not fit. Free disk space, or raise the storage limits or the group's budget.
stored-deletions = Copies that { $name } has deleted: { $n } ({ $size }). The first go on { $date }. If their node may be stolen, freeze the copies.
stored-deletions-held = Deletions by { $name } that are not carried out: { $n } ({ $size }).
stored-former = { $name } shares no private group with this node, but can still fetch the copies. They stay until you stop storing them.
stored-removed = { $name } was removed, and can neither fetch nor delete the copies. They stay until you stop storing them.
stored-frozen = { $name } is frozen, and can neither fetch nor delete the copies. They stay until you stop storing them.
stored-released = They are released to the node { $node }.
stored-released-do = When your friend has restored every video, stop storing these copies to free their space.
stored-ending = Your friend's node has the notice. The copies are deleted on { $date }.
stored-ending-unsent = Your friend's node gets the notice when it connects. Without that, the copies are deleted on { $date }.
stored-ended = You have stopped storing these copies, and accept no new ones.
stored-freeze = Freeze
stored-dismiss = Dismiss the warning
stored-unfreeze = Unfreeze
stored-unfreeze-why = The old node can then fetch and delete the copies again. Never do this for a stolen node.
stored-release = Release to a new node
stored-release-to = Your friend's new node
stored-release-why = It must first join one of your private groups. Compare the ID with your friend by phone, because a thief could open the copies too.
stored-release-go = Release
stored-end = Stop storing
stored-end-why = { $name } gets a notice, and has 30 days to find another place. This node then deletes the copies.
stored-resume = Continue storing
stored-delete = Delete now
stored-delete-why = { $name } may have no other copy of these videos. This cannot be undone.
stored-folder = Show the folder
stored-folder-why = For a quick restore, copy this folder to a disk and give it to your friend.
delete-encrypted = Your friend stores the encrypted copy for 30 more days. Until then, you can undo this under Groups > Encrypted copies.
did-encrypted-restore = started a restore from encrypted copies
did-encrypted-close-restore = closed a restore from encrypted copies
did-encrypted-undo = brought deleted videos back from encrypted copies
did-encrypted-freeze = froze the encrypted copies of { $name }
did-encrypted-unfreeze = unfroze the encrypted copies of { $name }
did-encrypted-release = released the encrypted copies of { $name } to a new node
did-encrypted-end = stopped storing encrypted copies for { $name }
did-encrypted-resume = continued storing encrypted copies for { $name }
did-encrypted-dismiss = dismissed the warning about deletions by { $name }
did-encrypted-delete = deleted the encrypted copies of { $name }
setting-encrypted-copies = Encrypted copies at friends
setting-encrypted-copies-help = Friends store your Household and Only me videos without being able to see them, and you store theirs. Turning this off deletes no copy.
setting-choice-encrypted-copies- = Not chosen: off
setting-choice-encrypted-copies-true = On
setting-choice-encrypted-copies-false = Off
setting-file-audience = New files are visible to
setting-file-audience-help = The default for imports and uploads, on pages and in scripts. Archived videos keep their audience.
health-links = New links
health-links-said = New links stay on this node, because nobody has chosen their audience.
health-links-do = Choose it under People, or run “horahora audience --links --group NAME”.
health-kept = Videos kept on this node
health-kept-do = Choose under People which of them to share, or run “horahora audience”.
health-by-default = Personal videos in groups
health-by-default-do = Unshare them or keep them shared under People. “horahora audience” lists them.
health-proxy = Reverse proxy
health-proxy-said = The node ignores the header X-Forwarded-For from { $addresses }. All visitors who come that way share one login limit and count as one viewer.
health-proxy-do = If this is your own reverse proxy, add its address to “Trusted proxies” under Remote access > More options, and restart the node. Do not add an address that you do not know.
health-remote = Remote access
health-remote-said = The backup had remote access, but the restored node accepts only browsers on this computer.
health-remote-do = Turn on remote access in the settings. To leave it off, delete config-of-backup.toml in the data folder.
setting-choice-file-audience-everybody = Everybody
setting-choice-file-audience-friends = The first private group
setting-choice-file-audience-household = Accounts on this node
setting-choice-file-audience-only-me = Only me
did-visibility = changed who sees { $what }
did-sharing = kept or unshared the public videos of this node
did-safety = acted on videos that are not safe
did-storage = changed how videos are stored
did-adult-mark = marked { $what } as adult
did-adult-clear = cleared the adult mark of { $what }

## Missing parts of a video

missing-title = This video plays, but parts of it are not archived yet.
missing-reason = { $part }: { $cause }
missing-part-formats = Best quality
missing-part-length = End of the video
missing-part-thumbnail = Thumbnail
missing-part-subtitles = Subtitles
missing-part-captions = Automatic captions
missing-part-danmaku = Danmaku
missing-part-comments = Comments
missing-part-chat = Chat replay
missing-because-no_audio = the site announces audio, but its file has none.
missing-because-too_short = the download is shorter than the site announces.
missing-because-announced_length = the site gave the same short video a week later, so its announced length may be wrong. The node no longer downloads it again.
missing-withheld = the site withheld its better formats.
missing-because-pending = the download follows the video.
missing-because-rate_limited = the site is limiting requests.
missing-because-outage = the site is down, or the node is offline.
missing-because-budget = the node has reached its request limit for the site.
missing-because-transient = the site or the network failed.
missing-because-forbidden = the site denied access.
missing-because-login = the site requires an account with access. An admin can add an account's cookies on the Sites page.
missing-because-gone = no longer on the original site.
missing-because-too_large = the site has more than the node can download for one video.
missing-because-extractor_broken = yt-dlp could not read or check this part. An update of yt-dlp or Horahora may help.
missing-because-disk_full = the node's disk is full.
missing-other-cause = the download failed.
missing-next-now = The node downloads them as soon as no new video waits for the site.
missing-next-at = The next attempt is { $when }.
missing-next-check = The next check for changes tries again.
missing-next-gone = They can be added only if the video returns to its site.
doing-downloads-the-thumbnail = downloading the thumbnail
doing-downloads-the-subtitles = downloading subtitles
doing-downloads-the-captions = downloading automatic captions
doing-downloads-the-danmaku = downloading danmaku
doing-downloads-the-comments = downloading pages of comments
doing-downloads-the-chat = downloading pages of the chat replay
reason-parts-missing = Parts of the video are still missing.
reason-nothing-to-take-back = Nothing was unshared, because no video of this folder waits for that. The page of each video shows its audience.
state-parts-missing = Parts missing
state-unplayable = Does not play
watch-lost-again = The video is being downloaded again.

## Large files

download-too-large = { $size }, too large for the player (limit: { $n } MB)
js-danmaku-left-out = Danmaku left out: { $n }. They are scripts, or more than the player can show. The files under Details contain all of them.
reason-invalid-manifest = Could not save the video's list of files: { $why }. Please report this bug and include the node's log.
reason-large-subtitles = it is larger than the limit of { $n } MB for subtitles; it is kept, but not shown
history-limit = Takeout's watch-history.html, ZIP and tgz files also work. Maximum size: 256 MB, also when unpacked.
history-too-large = The file is too large. The limit is { $n } MB. If it is an archive, unpack it and import only the history file.
history-unpacks-too-large = The content of the file is too large when unpacked. The limit is { $n } MB. Import only the history file, or export a shorter period.
history-tag-too-long = A tag or text in the file is too long. The limit is { $n } MB. Export the history as JSON instead.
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

## Health checks of the computer

health-tools-tested = { $tools }. The node encoded a test frame and ran a script in Deno.
health-tools-fault = The tools do not work: { $why }.
health-tools-repair = The node reinstalls damaged tools automatically. If the problem stays, check the limits of the service and read the log.
health-tools-restart = Fix the cause, then restart the node.
health-search = Search
health-search-failed = The search index could not be updated, so searches miss videos ({ $why }).
health-search-do = Check the disk of the data folder and its free space. The node tries again automatically.
health-search-rebuilt = The search index was damaged, and the node has rebuilt it. If this happens again, check the disk.
health-permissions = Permissions
health-permissions-open = All users of this computer can read the secret file { $name } in the data folder.
health-permissions-do = Run “chmod 700” on the data folder. On exFAT and NTFS, mount the disk with umask=077 and the uid of the node’s user.

# Faults of the tools

reason-tools-no-retry = Fix the cause, then restart the node.
reason-tools-noexec = the tools folder is on a disk that does not allow programs (noexec); choose a folder on another disk with --tools-dir
reason-tools-read-only = the tools folder is read-only or belongs to another user; choose another folder with --tools-dir
reason-tools-file-system = the file system of the tools folder cannot store the tools; choose a folder on another disk with --tools-dir
reason-tools-pip = could not install pip: { $why }
reason-tools-pip-missing = Python cannot install packages because pip is missing; on Debian, run `apt install python3-venv`
reason-tools-filtered = { $name } was killed by the system call filter of the service (SIGSYS); add SystemCallErrorNumber=EPERM to the systemd unit
reason-tools-processor = { $name } needs an instruction that this processor lacks (SIGILL); in a virtual machine, choose the processor type `host`
reason-tools-overloaded = { $name } did not finish its test; the computer may be overloaded or short of memory
reason-tools-broken = { $name } failed its test: { $why }
reason-tools-no-frame = the test frame is missing

## Cookies and the test of the sites

reason-cookies-rotated = were withdrawn by the site; export new ones from a private browser window, then close that window
reason-login-rotated = The site requires a login, but it has withdrawn the cookies in { $file }. Export new ones from a private browser window, then close that window.
reason-site-no-test = Only youtube.com, nicovideo.jp and bilibili.com can be tested.
reason-site-test-enough = The test has enough data.
reason-site-test-list = The site returned a list instead of the video.
reason-site-test-empty = The site sent an empty media file.
dialog-close = Close
keys-show = Show the keys (?)
keys-title = Keyboard shortcuts
keys-play = Play or pause, also with Space
keys-seek = 5 seconds back or forward
keys-seek-far = 10 seconds back or forward
keys-frame = Previous or next frame
keys-chapter = Previous or next chapter
keys-tenth = Jump to 0 to 90 %
keys-mute = Mute
keys-full = Full screen
keys-theatre = Theatre mode
keys-pip = Picture in picture
adult-mark = Mark as adult
adult-mark-reach = The mark is sent to the video's groups, if this node is a member. Only moderators can clear it.
adult-marked = Adult video
adult-clear = Clear the mark
adult-effect-here = This node hides adult videos from visitors and chosen accounts.
adult-effect-off = The mark hides nothing on this node, because it shows adult videos. An admin can change that in the settings.
adult-effect-narrower = The mark hides nothing on this node, because the video's audience already excludes visitors and chosen accounts.
adult-done = The video is marked as adult
adult-cleared = The mark is cleared
adult-cleared-effect = The video is no longer marked as adult on this node.
adult-cleared-site = The video stays adult, because its original site rates it so.
adult-clear-reach = The mark ends on this node. In a group, it ends if this node set it or is an admin of the group.
adult-effect = Other nodes decide for themselves whether they hide adult videos.
left-out-on-purpose = Left out on purpose: { $n }.
