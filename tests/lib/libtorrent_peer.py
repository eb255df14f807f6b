"""libtorrent_peer.py SOURCE FOLDER SETTINGS [PORT]: fetches or seeds one torrent with libtorrent, for ten minutes at most.
It prints "is complete and written" when the torrent is. SETTINGS is a JSON object of libtorrent's; PORT is that of a
peer on loopback."""

import json
import sys
import time

import libtorrent

source, folder, settings, *ports = sys.argv[1:]
session = libtorrent.session({
    "listen_interfaces": "0.0.0.0:6881", "enable_dht": False, "dht_bootstrap_nodes": "", "enable_lsd": False,
    "enable_upnp": False, "enable_natpmp": False, "announce_to_all_tiers": True, "min_reconnect_time": 1,
    "alert_mask": libtorrent.alert_category.status | libtorrent.alert_category.error | libtorrent.alert_category.connect |
    libtorrent.alert_category.storage, **json.loads(settings)})
if source.startswith("magnet:"):
    added = libtorrent.parse_magnet_uri(source)
else:
    added = libtorrent.add_torrent_params()
    added.ti = libtorrent.torrent_info(source)
added.save_path = folder
added.flags &= ~(libtorrent.torrent_flags.paused | libtorrent.torrent_flags.auto_managed)
added.peers = [("127.0.0.1", int(port)) for port in ports]
handle = session.add_torrent(added)
end = time.monotonic() + 600
resumed = False
while time.monotonic() < end:
    session.wait_for_alert(500)
    for alert in session.pop_alerts():
        # A torrent is finished before its last pieces are in the file.
        if alert.what() == "torrent_finished":
            handle.flush_cache()
        # A race in libtorrent: see "What is supported" in docs/services/swarms/limits.md. Tests still compare the fetched bytes.
        if alert.what() == "torrent_error" and "v1 and v2 hashes" in alert.message() and not resumed:
            resumed = True
            handle.clear_error()
            handle.resume()
        print("is complete and written" if alert.what() == "cache_flushed" else alert.message(), flush=True)
