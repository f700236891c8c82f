"""Classifies errors of yt-dlp with one table.

The kinds are the failure codes of the node. testnet/tests/driver.py has a real message of yt-dlp for each row.
"""
import re
import time
import urllib.parse
from collections.abc import Container, Iterable
from typing import TYPE_CHECKING, NamedTuple

from yt_dlp import utils  # type: ignore[import-untyped]
from yt_dlp.networking.exceptions import HTTPError  # type: ignore[import-untyped]

from .events import say
from .values import moment

if TYPE_CHECKING:
    from .client import Paced


class Rule(NamedTuple):
    """A row of the table. It applies to an error that has one of its types, its HTTP status or its words."""
    name: str
    kind: str
    # Names of the classes of the error or of one of its causes.
    types: tuple[str, ...] = ()
    statuses: Container[int] = ()
    # A pattern for the message, without the names of the extractor and the video.
    words: str = ''


# The first row that applies decides. Types and statuses come before words, because sites change their sentences.
RULES: list[Rule] = [
    Rule('full disk', 'disk_full', words=r'no space left on device|disk quota exceeded'),
    Rule('blocked country', 'geo', types=('GeoRestrictedError',)),
    Rule('unknown site', 'unsupported', types=('UnsupportedError',)),
    Rule('channel without a stream', 'not_yet', types=('UserNotLive',)),
    Rule('missing page', 'gone', statuses=(404, 410)),
    Rule('too many requests', 'rate_limited', statuses=(412, 429)),
    Rule('denied request', 'forbidden', statuses=(401, 403)),
    Rule('legal block', 'legal', statuses=(451,)),
    Rule('failed server', 'transient', statuses=(408, *range(500, 1000))),
    Rule('other status', 'refused', statuses=range(500)),
    Rule('failed connection', 'transient', types=('TransportError', 'ContentTooShortError', 'TimeoutError', 'ConnectionError')),
    # After their own retries, the downloaders keep only the text of the cause.
    Rule('interrupted download', 'transient',
         words=r'^got error:|fragment \d+ not found|did not get any data blocks|downloaded file is empty'),
    Rule('empty response', 'transient', words=r'incomplete (?:yt initial )?data received'),
    # Before the rows with a reason, because the video may be visible elsewhere. Bilibili has one sentence for all missing videos.
    Rule('country in the message', 'geo',
         words=r'(?:in|from) your (?:country|region|location)|(?<!deleted or )geo.?(?:block|restrict)'),
    # Sites block the methods that yt-dlp uses to find formats.
    Rule('rejected client', 'extractor_broken',
         words=r'requested format is not available|only images are available|not available on this (?:app|device)|'
               r'page needs to be reloaded'),
    # Before the rows for logins, because these sentences go on with accounts, policies and the names of companies.
    Rule('removal with a cause', 'gone',
         words=r'account\b.*\b(?:terminated|closed)|closed their .*account|has been removed|due to a copyright claim'),
    Rule('check for bots', 'rate_limited', words=r'not a bot|rate.?limit|captcha|IP is likely being blocked'),
    # Niconico gives this response for every video, so it says nothing about the one that meets it.
    Rule('ended session', 'rate_limited', words=r'invalid session'),
    Rule('private video', 'login', words=r'private video|video is private|(?:made|set to) private'),
    Rule('account needed', 'login',
         words=r'--cookies|log ?in|sign in|private|(?:members?|supporter)[- ]only|join this channel|premium|purchase|payment|'
               r'subscri|account'),
    Rule('request to wait', 'rate_limited', words=r'try again later|wait and try|blocked by server|\b(?:412|429|352)\b'),
    Rule('not published yet', 'not_yet',
         words=r'will begin|scheduled|premieres? in|not (?:yet )?started|not yet available|available yet|upcoming'),
    Rule('stream without a recording', 'not_yet',
         words=r'^offline\b|live event has ended|not (?:currently )?live\b|live ?stream\b.*\bnot available'),
    Rule('maintenance', 'not_yet', words=r'maintenance|temporarily|currently unavailable|check back later'),
    Rule('removal', 'gone',
         words=r'removed|delet|terminated|no longer available|available any ?more|does not exist|may not exist|not found|copyright|'
               r'rights.?holder|was closed|video (?:is )?unavailable\.?$'),
    # YouTube shows this without a reason for videos that only some IP addresses can see.
    Rule('unavailable without a cause', 'forbidden', words=r"(?:not|n['\u2019]t) available"),
    Rule('failed processing', 'postprocess', types=('PostProcessingError',)),
    Rule('failed file', 'local_io', types=('OSError',)),
]
# For errors without a row. Extractors mark an error as expected if it repeats a message of the site.
OTHER_REFUSAL: Rule = Rule('other refusal', 'refused')
OTHER_ERROR: Rule = Rule('other error', 'extractor_broken')
# A missing file or API response is no evidence that the video is gone.
MISSING_PART: Rule = Rule('missing part', 'transient')

# Paths of media files and their playlists, whose URLs expire, and of YouTube's API, which answers 404 at random. The exception
# is the search for a channel by its name, which follows a 404 for the channel's page.
UNRELIABLE_PATH = re.compile(
    r'\.(?:m3u8|mpd|f4m|ism|m4s|m4[av]|mp[34]|ts|webm|mkv|flv|mov|aac|ogg|opus|vtt|srt|jpe?g|png|webp)$|'
    r'^/youtubei/(?!v1/navigation/resolve_url)', re.IGNORECASE)
# YouTube says this about deleted videos, and also about others when it dislikes the client.
UNCLEAR = re.compile(r'(?:^|: )(?:this )?video (?:is )?unavailable\.?$', re.IGNORECASE)
UNIT_SECONDS: dict[str, int] = {'second': 1, 'minute': 60, 'hour': 3_600, 'day': 86_400}


def report_failure(ydl: 'Paced', error: BaseException, url: str) -> None:
    """Reports the error that ended a run."""
    rule = rule_of(error, url)
    kind, message = rule.kind, str(error)
    if ydl.downloads:
        kind = kind_while_downloading(kind)
    elif kind == 'extractor_broken' and (request := failed_request(ydl.warnings)):
        # Extractors go on after a failed request, and then miss its data.
        kind, message = request
    elif rule.name == 'missing page' and ydl.has_details:
        # The video exists, so the site has moved an API.
        kind = 'extractor_broken'
    is_unclear = kind == 'gone' and bool(UNCLEAR.search(message))
    if is_unclear and ydl.has_details:
        kind, is_unclear = 'forbidden', False
    at = (ydl.announced_start or start_in(message)) if kind == 'not_yet' else None
    if rule.name == 'ended session':
        # The node marks the cookies of this run as withdrawn when it gets these words, which yt-dlp uses for YouTube.
        say(t='warning', message='The account cookies are no longer valid.')
    fail(kind, message, at, private=rule.name == 'private video', unclear=is_unclear, ended_session=rule.name == 'ended session')


def fail(kind: str, message: object, at: float | None = None, private: bool = False, unclear: bool = False,
         ended_session: bool = False) -> None:
    """Reports a failure. `at` is the Unix time for which the site announces the video, or the end of its pause."""
    at = moment(at)
    say(t='failure', kind=kind, message=without_markup(message)[:500], at=at and int(at), private=private, unclear=unclear,
        ended_session=ended_session)


def failure_of_part(error: Exception) -> dict[str, str]:
    kind = kind_of(error)
    # The site has just named this file. Its URL may have expired.
    return {'kind': 'transient' if kind == 'gone' else kind, 'details': details_of(error)}


def details_of(error: object) -> str:
    """A message that other nodes may read. URLs can be signed or secret."""
    message = str(getattr(error, 'orig_msg', None) or error).removeprefix('ERROR: ')
    message = re.sub(r'^\[[^]]*\] (?:\S+: )?|(?:; please report|\.? Use --cookies| \(caused by).*', '', message, flags=re.DOTALL)
    return re.sub(r'\w+://\S+|(?<=url: )\S+', '…', message).strip()[:200]


def is_archive_org(url: str) -> bool:
    return f'.{urllib.parse.urlsplit(url).hostname}'.endswith('.archive.org')


def report_archive_limit(error: HTTPError) -> bool:
    """Ends the run when archive.org asks for a pause. Its extractors would go on, and it blocks clients that do."""
    wait = (error.response.headers.get('Retry-After') or '').strip()
    is_limit = is_archive_org(error.response.url) and (error.status == 429 or (error.status == 503 and bool(wait)))
    if is_limit:
        fail('rate_limited', error, time.time() + int(wait) + 1 if re.fullmatch('[0-9]{1,8}', wait) else utils.unified_timestamp(wait))
    return is_limit


def kind_of(error: BaseException, link: str | None = None) -> str:
    return rule_of(error, link).kind


def kind_of_status(status: int) -> str:
    return next((rule for rule in RULES if status in rule.statuses), OTHER_REFUSAL).kind


def kind_while_downloading(kind: str) -> str:
    """Classifies an error during a download. The site sent the URL of the file just before. If the file is missing, the next attempt gets
    a new URL. If the site refuses its own URL, yt-dlp needs an update."""
    return {'gone': 'transient', 'forbidden': 'extractor_broken'}.get(kind, kind)


def rule_of(error: BaseException, link: str | None = None) -> Rule:
    """The row for an error that occurred while `link` was read."""
    chain = causes(error)
    # The plugins classify the error codes of their sites.
    if kind := next((cause.kind for cause in chain if isinstance(cause, utils.ExtractorError) and hasattr(cause, 'kind')), None):
        return Rule('error code', kind)
    types = {base.__name__ for cause in chain for base in type(cause).__mro__}
    # A DownloadError skips the extractor's error if that has a cause of its own.
    wrapped = [error.__context__] if isinstance(error, utils.DownloadError) else []
    extracted = next((cause for cause in [*wrapped, *chain] if isinstance(cause, utils.ExtractorError)), None)
    answer = next((cause for cause in chain if isinstance(cause, HTTPError)), None)
    message = without_names(extracted.orig_msg if extracted else error)
    status = answer.status if answer else status_in(message)
    # An unexpected error is about the site's pages, even if something in them was "not found".
    is_from_site = extracted is not None and extracted.expected
    for rule in RULES:
        if status is not None and status in rule.statuses:
            is_about_video = answer and (has_unreliable_path(link) or not has_unreliable_path(answer.response.url))
            return MISSING_PART if rule.kind == 'gone' and not is_about_video else rule
        if types.intersection(rule.types):
            return rule
        if rule.words and re.search(rule.words, message, re.IGNORECASE) and (is_from_site or rule.kind != 'gone'):
            return rule
    return OTHER_REFUSAL if is_from_site else OTHER_ERROR


def failed_request(warnings: Iterable[object]) -> tuple[str, str] | None:
    """The kind and the text of a warning about a request that may work later. A rate limit comes first."""
    found: dict[str, str] = {}
    for warning in map(without_markup, warnings):
        if re.match(r'unable to (?:download|fetch)', without_names(warning), re.IGNORECASE) and '. Retrying' not in warning:
            status = status_in(warning)
            found[kind_of_status(status) if status else 'transient'] = warning
    return next(((kind, found[kind]) for kind in ('rate_limited', 'transient') if kind in found), None)


def causes(error: BaseException | None) -> list[BaseException]:
    found: list[BaseException] = []
    while isinstance(error, BaseException) and error not in found and len(found) < 8:
        found.append(error)
        info = getattr(error, 'exc_info', None)
        inner = info[1] if info and info[1] is not error else None
        error = inner or getattr(error, 'cause', None) or error.__cause__
    return found


def has_unreliable_path(link: str | None) -> bool:
    return bool(UNRELIABLE_PATH.search(urllib.parse.urlsplit(link or '').path))


def status_in(message: str) -> int | None:
    found = re.search(r'HTTP Error (\d{3})\b', message)
    return int(found[1]) if found else None


def start_in(message: str) -> float | None:
    """The time that a message announces, as YouTube or Niconico write it."""
    if found := re.search(r'(?:premieres?|will begin) in (\d{1,4}) (second|minute|hour|day)', message, re.IGNORECASE):
        return time.time() + int(found[1]) * UNIT_SECONDS[found[2].lower()]
    found = re.search(r'to be released at (\S+)', message)
    return utils.parse_iso8601(found[1]) if found else None


def without_markup(message: object) -> str:
    return re.sub(r'\x1b\[[0-9;]*m|\r', '', str(message)).removeprefix('ERROR: ')


def without_names(message: object) -> str:
    """A message without the extractor, the ID and links. Users choose these names, so their words mean nothing."""
    message = re.sub(r'^\[download\] |^\[[^\]]+\] (?:\S+(?: page \d+)?: )?', '', without_markup(message))
    return re.sub(r'https?://\S+', '', message).strip()
