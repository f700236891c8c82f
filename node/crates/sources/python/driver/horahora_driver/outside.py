"""Stops yt-dlp from accessing this computer and its network (server-side request forgery)."""
import ipaddress
import re
import socket
import sys
import threading
import urllib.parse
from collections.abc import Iterable
from typing import Any

from yt_dlp.networking.exceptions import RequestError  # type: ignore[import-untyped]

# The same addresses as in the node's check of links (source_url.rs).
INSIDE = [ipaddress.ip_network(net) for net in (
    '0.0.0.0/8', '10.0.0.0/8', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16', '172.16.0.0/12', '192.168.0.0/16',
    '224.0.0.0/3', '::/127', 'fc00::/7', 'fe80::/10', 'ff00::/8')]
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


def addresses(host: str | None, port: int | None) -> list[tuple[Any, ...]]:
    try:
        return [found[4][:2] for found in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)]
    except (OSError, ValueError):
        return []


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
        outside = self

        class Session(curl.Session):  # type: ignore[misc]
            def request(self, method: str, url: str, **options: Any) -> Any:
                host = urllib.parse.urlsplit(url).hostname or ''
                # A proxy looks up host names itself.
                for found in [host] if outside.proxies else [host, *(found[0] for found in addresses(host, 0))]:
                    outside.check(found)
                return super().request(method, url, **{**options, 'allow_redirects': 'safe'})

        curl.Session = Session

    def check(self, host: str) -> None:
        if is_inside(host):
            self.refused = (f'The site leads to {host}, which is on this computer or a private network. '
                            'To allow this, start the node with --allow-private-sources.')
            raise RequestError(self.refused)
