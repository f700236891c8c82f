//! The pages of Horahora's web interface, rendered on the server.
//!
//! The node fills the view structs of this crate and gets HTML back. This crate reads no files, no clock and no HTTP requests.
//! All texts are in `locales`.

mod account;
mod add;
mod api;
mod archive;
mod asset;
mod audit;
mod bar;
mod blocks;
mod browse_folder;
mod budgets;
mod card;
mod collections;
mod corrections;
mod creator;
mod donation;
mod downloads;
mod encrypted_copies;
mod find;
mod follow_links;
mod following;
mod frame;
mod friends;
mod group_about;
mod group_mirrors;
mod group_progress;
mod group_rules;
mod groups;
mod health;
mod holders;
mod home;
mod house;
mod join;
mod lang;
mod library;
mod linked_text;
mod list_check;
mod listed;
mod lists;
mod logs;
mod map;
mod measures;
mod message;
mod moderate;
mod named_video;
mod navigation;
mod nodes;
mod overview;
mod people;
mod qr;
mod question;
mod reply_codes;
mod reports;
mod request;
mod restore;
mod safety;
mod search;
mod selection;
mod settings;
mod setup;
mod share_links;
mod sharing;
mod shortage;
mod sites;
mod state;
mod suggested_links;
mod talk;
mod text;
mod thumbnail;
mod ticket_link;
mod upload;
mod video_history;
mod video_preview;
mod volunteering;
mod wanted;
mod watch;

pub use account::{AccountPage, LoginPage, SessionRow, SignUpPage, TokenRow, account, login, sign_up};
pub use add::{AddOutcome, AddPage, AddPart, FolderView, OtherApps, add, add_outcome};
pub use api::{ApiAnswer, ApiField, ApiKind, ApiOperation, ApiPage, ApiPart, ApiShape, api};
pub use archive::{
    FilterPreview, GroupChoice, GroupMark, MissingVideo, NextStep, PreviewedVideo, RequestRow, Wish,
};
pub use asset::{Asset, asset, hashed as hashed_asset, url as asset_url};
pub use audit::{ActionView, AuditPage, audit};
pub use blocks::{BlockNote, BlockPage, BlockRow, BlocksPage, StillShownPage, block, blocks, still_shown};
pub use browse_folder::{BrowseFolderPage, browse_folder};
pub use budgets::BudgetView;
pub use card::{Card, Kept, Matched, Own};
pub use collections::{CollectionCard, CollectionsPage, PlaylistPage, collections, playlist};
pub use corrections::{
    CorrectionForm, CorrectionRow, CorrectionsPage, NamedLink, WatchCorrections, corrections,
};
pub use creator::{CreatorPage, creator};
pub use donation::{CandidateRow, DonationNote, DonationPage, donation};
pub use downloads::{DownloadCounts, DownloadFilter, DownloadsPage, downloads, downloads_live};
pub use encrypted_copies::{
    EncryptedPage, EncryptedView, FriendCopiesRow, StoredCopiesRow, encrypted, encrypted_live,
};
pub use find::{FindPage, FoundRow, find};
pub use follow_links::{FollowGroupPage, FollowLinkPage, follow_group, follow_link};
pub use following::{ArchiveNew, Follow, SubscriptionRow, SubscriptionsPage, subscriptions};
pub use frame::{Frame, Lede, Me, ToolRow};
pub use friends::{
    FriendProblem, FriendRow, FriendsPage, GroupPage, InvitePage, NewGroupPage, friends, friends_live, group,
    group_live, invite, new_group,
};
pub use group_about::{GroupAboutPage, group_about};
pub use group_mirrors::{
    ConsentRow, EndMirrorPage, MirrorRow, MirrorsView, StartMirrorPage, TakeOverPage, end_mirror,
    start_mirror, take_over,
};
pub use group_progress::{
    ArchiveMark, ArchivesPage, GroupProgressPage, ProgressRow, archives, group_progress,
};
pub use group_rules::RulesForm;
pub use groups::{
    CharterView, CuratorRow, FollowedRow, GroupForms, GroupView, HandoverView, JoinView, Link, MemberRow,
    OpenTicketRow, Stored, TicketView,
};
pub use health::{Chart, Curve, Finding, FolderQuestion, ImportedFolderRow, Severity, StorageRow};
pub use holders::{Deleted, HolderRow, Keep};
pub use home::{HomePage, HomeRow, JobRow, home, home_live};
pub use house::{HousePage, house_page};
pub use join::{JoinPage, join};
pub use lang::{
    Arg, Html, Lang, Text, api::text as api_text, find as tr_find, messages::translate, scope, scoped, tr,
    tr_html,
};
pub use library::{LibraryPage, LibraryRow, OwnVideos, library};
pub use list_check::{CheckSection, ListCheckView};
pub use listed::{ListedPage, listed, listed_live};
pub use lists::{
    InList, ListChoice, ListGroup, ListPage, ListRow, ListsPage, PlayList, PlaySwitch, list, lists,
};
pub use logs::{LogPage, LogRow, logs};
pub use measures::{MeasureForm, MeasureView, Measures, ModerationList};
pub use message::{MessagePage, message, unknown_host};
pub use moderate::{Approvals, Choice, StandingRow, WaitingRow};
pub use named_video::NamedVideo;
pub use nodes::{Connections, ConnectionsPage, Direction, MoveRow, NodeRow, connections, connections_live};
pub use overview::{DiskView, OverviewPage, SafetySection, Todo, Urgency, overview, overview_live};
pub use people::{AccountsView, InvitationRow, Invited, PeoplePage, PersonRow, people};
pub use question::{QuestionPage, question, question_with_input};
pub use reply_codes::{AttemptView, RepliesView};
pub use reports::{ReportView, Reports};
pub use request::{RequestPage, request, request_live};
pub use restore::{RestorePage, restore};
pub use safety::{Action, GiveUpButton, SafetyPage, SafetyRow, UndecidedRow, safety};
pub use search::{Filters, Menu, Pager, Results, SearchPage, Term, search};
pub use selection::{
    BulkProgressPage, ConfirmationPage, MAX_SELECTED, OmissionView, SomeVideos, bulk_progress, confirmation,
};
pub use settings::{
    BackupView, CleanupForm, CleanupPreview, CleanupRow, Field, FieldKind, SectionStatus, SettingsPage,
    SettingsSection, settings,
};
pub use setup::{SetupForm, SetupPage, setup};
pub use share_links::{ShareLinkMenu, ShareLinkView, ShareLinksPage, guest, share_links};
pub use sharing::{
    AudienceView, KeptVideos, OfferedVideo, PublicVideos, PublishPage, ShareOffer, SharedGroup,
    VideosOfOthers, publish,
};
pub use shortage::{ShortagePage, shortage};
pub use sites::{SiteRow, SitesView};
pub use state::StateView;
pub use suggested_links::{SuggestedLinkView, SuggestedLinksPage, suggested_links};
pub use talk::{Comment, DestinationNote, Origin, Talk, possible_mentions};
pub use text::{creator_page, site_label, tag_search};
pub use thumbnail::WIDTHS as THUMBNAIL_WIDTHS;
pub use ticket_link::{TicketLinkPage, ticket_link};
pub use upload::{UploadForm, UploadPage, UploadRow, upload, upload_live};
pub use video_history::{ChangeView, HistoryView, TextPart, text_difference};
pub use video_preview::{PreviewFile, VideoPreview};
pub use volunteering::{LastCopiesPage, OfferForm, last_copies};
pub use wanted::{
    LoneInfoOffer, MissingVideos, PublicWantedPage, PublicWantedRow, WantedNews, WantedRow, public_wanted,
};
pub use watch::{
    Chapter, Download, Fact, First, Hidden, MissingPartsNote, Player, RenditionRow, Share, StoryboardView,
    Track, VersionNote, WatchPage, embed, watch, watch_live,
};

/// Renders a template. This cannot fail, as the view structs contain everything that the template needs.
fn render(template: &impl askama::Template) -> String {
    template.render().expect("writing to a String cannot fail")
}
