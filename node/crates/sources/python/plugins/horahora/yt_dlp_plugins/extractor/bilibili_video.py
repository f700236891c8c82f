"""Extracts a part of a Bilibili video by its cid, and compares the result with what the site announces."""
import json
from collections.abc import Iterator
from typing import Any

from yt_dlp.extractor import bilibili  # type: ignore[import-untyped]
from yt_dlp.utils import ExtractorError, int_or_none, parse_qs, traverse_obj  # type: ignore[import-untyped]

from ._bilibili_api import API, data_of, without_challenge
from ._bilibili_comments import Comments
from ._bilibili_danmaku import Danmaku, Source
from ._bilibili_parts import is_interactive, parts_of

# The site's name for the only quality of a preview.
PREVIEW_QUALITY = '试看'
# The list of parts has rounded lengths.
ROUNDING_S = 2


def _extend(base: type) -> None:
    """Replaces an extractor. yt-dlp requires that a plugin inherits from it directly."""

    class ComparingIE(base, plugin_name='horahora'):  # type: ignore[call-arg, misc]
        # The `videoData` of the page. Episodes have none.
        _video: dict[str, Any]
        _play_info: dict[str, Any] | None = None
        _has_read_formats = False
        # The number of languages whose subtitles the site offers.
        _languages = 0
        _danmaku: Danmaku | None = None
        # The response for the next request of a page, and whether the page shows a single part.
        _page: tuple[str, Any] | None = None
        _has_one_part = False

        def _real_extract(self, url: str) -> dict[str, Any]:
            self._video, self._play_info, self._danmaku, self._has_one_part = {}, None, None, False
            self._has_read_formats, self._page, self._languages = False, None, 0
            info: dict[str, Any] = self._extract_part(url) if self.ie_key() == 'BiliBili' else super()._real_extract(url)
            if info.get('_type') not in (None, 'video', 'multi_video'):
                return info
            if self._has_read_formats:
                self._compare_formats(info.get('formats') or [])
            first = info['entries'][0] if info.get('entries') else info
            if (received := len(set(first.get('subtitles') or ()) - {'danmaku'})) < self._languages:
                self._downloader.gaps.add_count('subtitles', 'extractor_broken', received, self._languages)
            if self._danmaku and self._downloader.gaps.wants('danmaku'):
                first['subtitles'] = {**(first.get('subtitles') or {}), **self._danmaku.tracks(self._source(info))}
                self._downloader.gaps.compared.add('danmaku')
            return {**info, **self._downloader.gaps.danmaku_fields(self._danmaku.newest if self._danmaku else 0)}

        def _source(self, info: dict[str, Any]) -> Source:
            return Source(info.get('duration') or 0, info.get('timestamp') or 0, traverse_obj(self._video, ('stat', 'danmaku', {int})),
                          self._video.get('videos', 1) == 1, info['id'] if self.ie_key() == 'BiliBiliBangumi' else None)

        def _extract_part(self, url: str) -> dict[str, Any]:
            page, response = self._download_webpage_handle(url, self._match_id(url), headers=self.geo_verification_headers())
            state = self._search_json(r'window\.__INITIAL_STATE__\s*=', page, 'initial state', None, default={})
            video = state.get('videoData') or {}
            if not video.get('bvid') or traverse_obj(state, ('error', 'trueCode')) in (-403, -404) or not self.suitable(response.url):
                self._page = page, response
                return super()._real_extract(url)  # type: ignore[no-any-return]
            parts = parts_of(self, video)
            position = None if is_interactive(video) else int_or_none(parse_qs(url).get('p', [None])[-1])
            linked = dict(enumerate(parts, 1)).get(position or int(len(parts) == 1))
            part, ident = self._downloader.choose_part(video['bvid'], parts, linked)
            if not part and position:
                raise ExtractorError(f'This video has no part {position}. Use its link without "?p={position}".', expected=True)
            if not part:
                return self.playlist_result(map(_entry, parts), video['bvid'], video.get('title'), playlist_count=len(parts))  # type: ignore[no-any-return]
            # yt-dlp selects by position, so it gets a page that has only this part. The real page has the formats of the linked one.
            alone = {**video, 'cid': part['cid'], 'pages': [{'cid': part['cid']}], 'rights': {}}
            script = f'window.__INITIAL_STATE__={json.dumps({**state, "videoData": alone})};'
            self._page, self._has_one_part = (script + (page if part is linked else ''), response), True
            self._video = {**video, 'videos': len(parts)}
            info = super()._real_extract(part['url'].partition('?')[0])
            if len(parts) > 1 and (self._page or info.get('_type') == 'playlist'):
                # The result would be another part under the ID of this one.
                raise ExtractorError('yt-dlp did not read the page of the chosen part')
            if video.get('is_upower_exclusive'):
                is_cut = 0 < (info.get('duration') or 0) < part['duration_ms'] / 1000 - ROUNDING_S
                self._downloader.is_preview = is_cut or PREVIEW_QUALITY in traverse_obj(self._play_info, ('accept_description', ...))
            is_positional = ident == part['id'] and not is_interactive(video) and video.get('aid')
            return {**info, 'id': ident, 'cid': part['cid'], 'title': part['title'], 'webpage_url': part['url'], 'choices': part.get('choices'),
                    # An import of this info.json would otherwise take the ID from the position in the link.
                    'horahora_id': None if is_positional else f'bilibili:{ident}',
                    '_old_archive_ids': [f'bilibili {video["aid"]}_part{parts.index(part) + 1}'] if is_positional else None}

        def _download_webpage_handle(self, url: Any, *args: Any, **kwargs: Any) -> Any:
            is_page = self.suitable(str(getattr(url, 'url', url)))
            if self._page and is_page:
                page, self._page = self._page, None
                return page
            response = super()._download_webpage_handle(url, *args, **kwargs)
            self._downloader.has_details |= bool(is_page and response)
            return response

        def _download_json(self, url: Any, *args: Any, **kwargs: Any) -> Any:
            if url == f'{API}/x/player/pagelist' and self._has_one_part:
                return {'data': []}
            response = super()._download_json(url, *args, **kwargs)
            if url == f'{API}/x/player/wbi/playurl':
                without_challenge(traverse_obj(response, 'data'))
            if url == f'{API}/x/player/wbi/v2' and kwargs.get('fatal', True):
                self._downloader.gaps.compared.add('subtitles')
                offered = traverse_obj(data_of(response), ('subtitle', 'subtitles', lambda _, track: track['subtitle_url'], 'lan'))
                self._languages = len(set(offered or ()))
                if traverse_obj(data_of(response), 'need_login_subtitle'):
                    self._downloader.gaps.add('subtitles', 'login', 'The site gives subtitles only to accounts.')
            return response

        def extract_formats(self, play_info: dict[str, Any] | None) -> list[dict[str, Any]]:
            self._play_info = self._play_info or play_info
            self._has_read_formats = True
            return super().extract_formats(play_info)  # type: ignore[no-any-return]

        def _compare_formats(self, formats: list[dict[str, Any]]) -> None:
            best = max(traverse_obj(formats, (..., 'quality', {int})), default=0)
            announced = {
                **{quality: None for quality in traverse_obj(self._play_info, ('accept_quality', ..., {int}))},
                **{row['quality']: row.get('new_description') or row.get('display_desc')
                   for row in traverse_obj(self._play_info, ('support_formats', lambda _, row: row['quality'] > 0))}}
            top = max(announced, default=0)
            better = (announced[top] or f'quality {top}') if top > best > 0 else None
            self._downloader.gaps.compare_formats(formats, better, bool(traverse_obj(self._play_info, ('dash', 'audio'))))

        def _get_subtitles(self, video_id: str, cid: int, aid: int | None = None) -> dict[str, Any]:
            self._danmaku = Danmaku(self, cid, aid or self._video.get('aid')) if cid else None
            return super()._get_subtitles(video_id, cid, aid=aid)  # type: ignore[no-any-return]

        def _get_comments(self, aid: int) -> Iterator[dict[str, Any]]:
            self._downloader.gaps.compared.add('comments')
            return Comments(self, aid, traverse_obj(self._video, ('stat', 'reply', {int})) or 0).read()


def _entry(part: dict[str, Any]) -> dict[str, Any]:
    return {'id': part['id'], 'extractor_key': 'BiliBili', 'webpage_url': part['url'], 'title': part['title'],
            'duration': part['duration_ms'] / 1000}


for _base in (bilibili.BiliBiliIE, bilibili.BiliBiliBangumiIE, bilibili.BilibiliCheeseIE):
    _extend(_base)
