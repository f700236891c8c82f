"""Stops yt-dlp from accessing this computer and its network (server-side request forgery)."""
import ipaddress
import re
import socket
import sys
import threading
import urllib.parse
from collections.abc import Iterable
from socket import getaddrinfo
from typing import Any

from yt_dlp.networking.exceptions import RequestError  # type: ignore[import-untyped]

# The same addresses as in the node's check of links (source_url.rs).
INSIDE = [ipaddress.ip_network(net) for net in (
    '0.0.0.0/8', '10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12', '192.168.0.0/16',
    '224.0.0.0/3', '::/127', 'fc00::/7', 'fe80::/10', 'ff00::/8')]
# Clash and sing-box assign these addresses to host names, together with one in 198.18.0.0/15.
PROXY_PLACEHOLDERS = [ipaddress.ip_network(net) for net in ('fdfe:dcba:9876::/64', 'fc00::/18')]
PORTS = {'http': 80, 'https': 443}
# This module is loaded only if a plugin provides PO tokens, or a run has used YouTube's extractor.
TOKEN_PROVIDERS = 'yt_dlp.extractor.youtube.pot.provider'


def is_inside(host: str) -> bool:
    host = host.strip('[]').split('%')[0].lower()
    try:
        # Also recognises 2130706433 and 0x7f.1, as the C library does.
        address = ipaddress.ip_address(host if ':' in host else socket.inet_aton(host))
    except (OSError, ValueError):
        return host == 'localhost' or host.endswith('.localhost')
    address = getattr(address, 'ipv4_mapped', None) or address
    return any(address in net for net in INSIDE)


def without_placeholders(found: list[Any]) -> list[Any]:
    """Removes the IPv6 placeholders of proxies from a result of `getaddrinfo`, if the host can be reached with IPv4."""
    if not any(family == socket.AF_INET for family, *_ in found):
        return found
    return [one for one in found if not any(ipaddress.ip_address(one[4][0]) in net for net in PROXY_PLACEHOLDERS)]


def look_up(host: str | None, port: int | None) -> list[Any]:
    try:
        return getaddrinfo(host, port, type=socket.SOCK_STREAM)
    except (OSError, ValueError):
        return []


def addresses(host: str | None, port: int | None) -> list[tuple[Any, ...]]:
    return [found[4][:2] for found in without_placeholders(look_up(host, port))]


def server_of(url: str) -> tuple[str, str | None, int | None]:
    parts = urllib.parse.urlsplit(url)
    return parts.scheme, parts.hostname, parts.port or PORTS.get(parts.scheme)


def token_servers(params: dict[str, Any]) -> set[tuple[str, str | None, int | None]]:
    """The servers that the admin named in the arguments of PO token providers, as in `youtubepot-bgutilhttp:base_url=URL`."""
    providers = [args for name, args in (params.get('extractor_args') or {}).items() if name.startswith('youtubepot-')]
    return {server_of(value) for args in providers for values in args.values() for value in values if re.match(r'(?i)https?://', value)}


class Outside:
    """Blocks access to this computer and its network, because sites can choose any address in links and redirects."""
    refused: str | None = None

    def __init__(self, proxies: Iterable[str | None]) -> None:
        self.proxies: set[tuple[Any, ...]] = set()
        for proxy in filter(None, proxies):
            url = urllib.parse.urlsplit(proxy if '://' in proxy else f'http://{proxy}')
            self.proxies.update(addresses(url.hostname, url.port or PORTS.get(url.scheme, 1080)))
        # Only the thread that is requesting a PO token has `addresses`.
        self.token_server = threading.local()
        if TOKEN_PROVIDERS in sys.modules:
            self.allow_token_servers(sys.modules[TOKEN_PROVIDERS])
        if 'curl_cffi.requests' in sys.modules:
            self.watch_curl(sys.modules['curl_cffi.requests'])
        socket.getaddrinfo = lambda *args, **options: without_placeholders(getaddrinfo(*args, **options))
        sys.addaudithook(self.watch)

    def watch(self, event: str, args: tuple[Any, ...]) -> None:
        if event == 'socket.connect' and isinstance(args[1], tuple) and args[1][:2] not in self.proxies:
            if args[1][:2] not in getattr(self.token_server, 'addresses', ()):
                self.check(args[1][0])
        elif event == 'http.client.send' and isinstance(args[1], bytes):
            # The host that a proxy is asked to connect to.
            asked = re.match(rb'(?:CONNECT |[A-Z]+ https?://)(\[[^\]]+\]|[^:/? ]+)', args[1])
            self.check(asked[1].decode('latin-1') if asked else '')

    def allow_token_servers(self, providers: Any) -> None:
        """Lets providers of PO tokens reach their configured servers. Links and redirects of sites still cannot."""
        from yt_dlp.networking._urllib import UrllibRH  # type: ignore[import-untyped]
        usual = providers.PoTokenProvider._request_webpage

        def request_webpage(provider: Any, request: Any, *args: Any, **options: Any) -> Any:
            ydl = provider.ie._downloader
            scheme, host, port = server = server_of(request.url)
            if server not in token_servers(ydl.params):
                if is_inside(host or ''):
                    raise RequestError(f'The PO token server {scheme}://{host}:{port} is not allowed. Name it in ytdlp_args, as in '
                                     f'--extractor-args youtubepot-{provider.PROVIDER_KEY.lower()}:base_url={scheme}://{host}:{port}')
                return usual(provider, request, *args, **options)
            found = addresses(host, port)
            if not any(is_inside(address) for address, _ in found):
                return usual(provider, request, *args, **options)
            request = request.copy()
            request.proxies = {'all': None}
            self.token_server.addresses = found
            try:
                # The other handlers keep connections open, and a site's redirect could then use one without being checked.
                return ydl.build_request_director([UrllibRH]).send(request)
            finally:
                del self.token_server.addresses

        providers.PoTokenProvider._request_webpage = request_webpage

    def watch_curl(self, curl: Any) -> None:
        """Checks requests of curl, which imitates a browser for some sites and opens its own connections."""
        from curl_cffi.const import CurlIpResolve, CurlOpt  # type: ignore[import-not-found]
        outside = self

        class Session(curl.Session):  # type: ignore[misc]
            def request(self, method: str, url: str, **options: Any) -> Any:
                host = urllib.parse.urlsplit(url).hostname or ''
                # A proxy looks up host names itself.
                found = [] if outside.proxies else look_up(host, 0)
                usable = without_placeholders(found)
                for address in [host, *(one[4][0] for one in usable)]:
                    outside.check(address)
                if usable != found:
                    self.curl_options[CurlOpt.IPRESOLVE] = CurlIpResolve.V4
                return super().request(method, url, **{**options, 'allow_redirects': 'safe'})

        curl.Session = Session

    def check(self, host: str) -> None:
        if is_inside(host):
            self.refused = (f'The site leads to {host}, which is on this computer or a private network. '
                            'To allow this, start the node with --allow-private-sources.')
            raise RequestError(self.refused)
