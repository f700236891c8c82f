//! Creates the parts that several kinds of jobs use. None of them may import a kind.

use horahora_files::library::Library;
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
    imports::ImportedFiles,
    known_ids::KnownIds,
    listed::ListedVideos,
    listing::{approval_details::ApprovalDetails, selection::Selection},
    part_retries::PartRetries,
    pins::Pins,
    publish::Publisher,
    queue::Queue,
    recheck::{
        continuations::Continuations,
        schedule::{RecheckSchedule, RequestedChecks},
    },
    recovery::Recoveries,
    repair::survey::Survey,
    scheduler::Scheduler,
    source_site::SourceSite,
    work_folder::WorkFolders,
};
use crate::{gc::GarbageCollector, lookup::CopyLookup};

/// The parts that several others use. Each one uses only those above it. The crate `import` uses the public ones.
#[derive(Debug, Clone)]
pub struct Shared {
    pub(super) imported_files: Arc<dyn ImportedFiles>,
    pub scheduler: Arc<Scheduler>,
    pub(super) garbage: Arc<GarbageCollector>,
    pub queue: Arc<Queue>,
    pub(super) download_room: Arc<DownloadRoom>,
    pub library: Arc<Library>,
    pub folders: Arc<WorkFolders>,
    pub adopter: Arc<Adopter>,
    pub availability: Arc<Availability>,
    pub(super) part_retries: Arc<PartRetries>,
    pub publisher: Arc<Publisher>,
    pub known_ids: Arc<KnownIds>,
    pub pins: Arc<Pins>,
    pub(super) group_jobs: Arc<GroupJobs>,
    pub(super) listed: Arc<ListedVideos>,
    pub(super) source_site: Arc<SourceSite>,
    pub(super) requested_checks: RequestedChecks,
    pub(super) continuations: Arc<Continuations>,
    pub(super) rechecks: Arc<RecheckSchedule>,
    pub(super) anthologies: Arc<Anthologies>,
    pub(super) selection: Arc<Selection>,
    pub(super) approval_details: Arc<ApprovalDetails>,
    pub(super) encoder: Arc<Encoder>,
    pub archiver: Arc<Archiver>,
    pub fetcher: Arc<BlobFetcher>,
    pub(super) copier: Arc<Copier>,
    pub(super) lookup: Arc<CopyLookup>,
    pub(super) recoveries: Arc<Recoveries>,
    pub survey: Arc<Survey>,
}

impl Shared {
    #[must_use]
    pub fn new(deps: &Arc<Deps>, imported_files: Arc<dyn ImportedFiles>) -> Self {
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
        let adopter = Arc::new(Adopter::new(deps, &garbage, &folders, &library));
        let availability = Arc::new(Availability::new(deps));
        let part_retries = Arc::new(PartRetries::new(deps));
        let publisher = Arc::new(Publisher::new(deps, &garbage, &queue, &part_retries, &imported_files));
        let known_ids = Arc::new(KnownIds::new(deps, &availability));
        let pins = Arc::new(Pins::new(deps, &queue));
        let group_jobs = Arc::new(GroupJobs::new(deps, &scheduler, &queue));
        let listed = Arc::new(ListedVideos::new(deps, &queue, &availability, &known_ids, &publisher));
        let source_site = Arc::new(SourceSite::new(deps));
        let requested_checks = RequestedChecks::default();
        let continuations = Arc::new(Continuations::new(deps, &garbage, &queue, &library, &part_retries));
        let rechecks = Arc::new(RecheckSchedule::new(deps, &queue, &requested_checks, &continuations));
        let anthologies = Arc::new(Anthologies::new(deps, &listed, &source_site, &rechecks));
        let selection = Arc::new(Selection::new(deps, &queue, &known_ids, &anthologies));
        let approval_details = Arc::new(ApprovalDetails::new(deps, &queue, &listed));
        let encoder = Arc::new(Encoder::new(deps));
        let archiver = Arc::new(Archiver::new(
            deps,
            &folders,
            &encoder,
            &part_retries,
            &publisher,
            &library,
            Downloader::new(deps, &imported_files, &listed, &anthologies, &download_room),
        ));
        let fetcher = Arc::new(BlobFetcher::new(deps));
        let lookup = Arc::clone(&deps.lookup);
        let recoveries = Arc::new(Recoveries::new(deps, &queue));
        let survey = Arc::new(Survey::new(deps, &queue, &folders, &library));
        Self {
            copier: Arc::new(Copier::new(deps, &garbage, &folders, &library, &fetcher)),
            imported_files,
            scheduler,
            garbage,
            queue,
            download_room,
            library,
            folders,
            adopter,
            availability,
            part_retries,
            publisher,
            known_ids,
            pins,
            group_jobs,
            listed,
            source_site,
            requested_checks,
            continuations,
            rechecks,
            anthologies,
            selection,
            approval_details,
            encoder,
            archiver,
            fetcher,
            lookup,
            recoveries,
            survey,
        }
    }
}
