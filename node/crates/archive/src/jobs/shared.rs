//! Creates the parts that several kinds of jobs use. None of them may import a kind.

use horahora_files::{folders::Scanner, library::Library};
use std::sync::Arc;

use super::archiver::download::Downloader;
use super::{
    Deps,
    adoption::Adopter,
    anthologies::Anthologies,
    archiver::Archiver,
    availability::Availability,
    copier::Copier,
    download_room::DownloadRoom,
    encode::Encoder,
    fetch_blobs::BlobFetcher,
    group_jobs::GroupJobs,
    import::{backlog::Backlogs, identify::Identifier},
    listed::ListedVideos,
    listing::{approval_details::ApprovalDetails, selection::Selection},
    local::{copies::WaitingCopies, known::KnownFiles, prepare::LocalFiles, same::Matcher},
    part_retries::PartRetries,
    pins::Pins,
    publish::Publisher,
    queue::Queue,
    recheck::schedule::{RecheckSchedule, RequestedChecks},
    recovery::Recoveries,
    repair::survey::Survey,
    scheduler::Scheduler,
    source_site::SourceSite,
    work_folder::WorkFolders,
};
use crate::{gc::GarbageCollector, lookup::CopyLookup};

/// The parts that several others use. Each one uses only those above it.
#[derive(Debug, Clone)]
pub(super) struct Shared {
    pub(super) scheduler: Arc<Scheduler>,
    pub(super) garbage: Arc<GarbageCollector>,
    pub(super) queue: Arc<Queue>,
    pub(super) download_room: Arc<DownloadRoom>,
    pub(super) library: Arc<Library>,
    pub(super) folders: Arc<WorkFolders>,
    pub(super) scanner: Arc<Scanner>,
    pub(super) adopter: Arc<Adopter>,
    pub(super) availability: Arc<Availability>,
    pub(super) copies: Arc<WaitingCopies>,
    pub(super) part_retries: Arc<PartRetries>,
    pub(super) publisher: Arc<Publisher>,
    pub(super) backlogs: Arc<Backlogs>,
    pub(super) known_files: Arc<KnownFiles>,
    pub(super) matcher: Arc<Matcher>,
    pub(super) identifier: Arc<Identifier>,
    pub(super) pins: Arc<Pins>,
    pub(super) group_jobs: Arc<GroupJobs>,
    pub(super) listed: Arc<ListedVideos>,
    pub(super) source_site: Arc<SourceSite>,
    pub(super) requested_checks: RequestedChecks,
    pub(super) rechecks: Arc<RecheckSchedule>,
    pub(super) anthologies: Arc<Anthologies>,
    pub(super) selection: Arc<Selection>,
    pub(super) approval_details: Arc<ApprovalDetails>,
    pub(super) encoder: Arc<Encoder>,
    pub(super) local_files: Arc<LocalFiles>,
    pub(super) archiver: Arc<Archiver>,
    pub(super) fetcher: Arc<BlobFetcher>,
    pub(super) copier: Arc<Copier>,
    pub(super) lookup: Arc<CopyLookup>,
    pub(super) recoveries: Arc<Recoveries>,
    pub(super) survey: Arc<Survey>,
}

impl Shared {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        let scheduler = Arc::new(Scheduler::new(deps));
        let garbage = Arc::new(GarbageCollector::new(
            deps.store.clone(),
            deps.blobs.clone(),
            deps.feeds.clone(),
            deps.catalogue.clone(),
            deps.dir.clone(),
        ));
        let queue = Arc::new(Queue::new(deps, &scheduler));
        let download_room = Arc::new(DownloadRoom::new(deps, &queue));
        let library = Arc::new(super::library_facts::new_library(deps));
        let folders = Arc::new(WorkFolders::new(deps, &scheduler, &garbage));
        let scanner = Arc::new(Scanner::new(deps.catalogue.clone(), library.clone()));
        let adopter = Arc::new(Adopter::new(deps, &garbage, &folders, &library));
        let availability = Arc::new(Availability::new(deps));
        let copies = Arc::new(WaitingCopies::new(deps));
        let part_retries = Arc::new(PartRetries::new(deps));
        let publisher = Arc::new(Publisher::new(deps, &garbage, &queue, &part_retries, &copies));
        let known_files = Arc::new(KnownFiles::new(deps, &availability));
        let matcher = Arc::new(Matcher::new(deps, &availability, &known_files));
        let identifier = Arc::new(Identifier::new(deps, &availability, &known_files, &matcher));
        let pins = Arc::new(Pins::new(deps, &queue));
        let group_jobs = Arc::new(GroupJobs::new(deps, &scheduler, &queue));
        let listed = Arc::new(ListedVideos::new(deps, &queue, &availability, &matcher, &publisher));
        let source_site = Arc::new(SourceSite::new(deps));
        let requested_checks = RequestedChecks::default();
        let rechecks = Arc::new(RecheckSchedule::new(deps, &queue, &requested_checks));
        let anthologies = Arc::new(Anthologies::new(deps, &listed, &source_site, &rechecks));
        let selection = Arc::new(Selection::new(deps, &queue, &matcher, &anthologies));
        let approval_details = Arc::new(ApprovalDetails::new(deps, &queue, &listed));
        let encoder = Arc::new(Encoder::new(deps));
        let local_files = Arc::new(LocalFiles::new(deps, &copies));
        let archiver = Arc::new(Archiver::new(
            deps,
            &folders,
            &encoder,
            &part_retries,
            &publisher,
            &library,
            Downloader::new(deps, &local_files, &listed, &anthologies, &download_room),
        ));
        let fetcher = Arc::new(BlobFetcher::new(deps));
        let lookup = Arc::clone(&deps.lookup);
        let recoveries = Arc::new(Recoveries::new(deps, &queue));
        let survey = Arc::new(Survey::new(deps, &queue, &folders, &library));
        Self {
            copier: Arc::new(Copier::new(deps, &garbage, &folders, &library, &fetcher)),
            scheduler,
            garbage,
            queue,
            download_room,
            library,
            folders,
            scanner,
            adopter,
            availability,
            copies,
            part_retries,
            publisher,
            backlogs: Arc::new(Backlogs::new(deps)),
            known_files,
            matcher,
            identifier,
            pins,
            group_jobs,
            listed,
            source_site,
            requested_checks,
            rechecks,
            anthologies,
            selection,
            approval_details,
            encoder,
            local_files,
            archiver,
            fetcher,
            lookup,
            recoveries,
            survey,
        }
    }
}
