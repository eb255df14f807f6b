#include "services/swarms/cluster/web_seed.h"

#include "engine/base/parse_as.h"
#include "engine/runtime/timeout.h"

namespace asterism::swarms {
namespace {

constexpr Duration web_piece_limit = 60s;
constexpr uint64_t web_write_bytes = 256 << 10;

/// Null unless the session seeds it. It may be removed or replaced whenever a task waits.
Torrent* find_seed(const Session& session, const Bytes& id) {
  Torrent* torrent = session.find(id);
  return torrent != nullptr && torrent->is_complete() && !torrent->has_failed() ? torrent : nullptr;
}

Task<Result<std::shared_ptr<const LoadedPiece>>> load_served_piece(const Session& session, Bytes id, uint32_t piece) {
  Torrent* torrent = find_seed(session, id);
  if (torrent == nullptr || !torrent->have()[piece]) co_return fail(ErrorCode::unavailable, "the torrent has stopped");
  const auto loaded = co_await torrent->content().read(piece);
  if (loaded->bytes) co_return loaded;
  if (Torrent* still = find_seed(session, id)) still->report(loaded->bytes.error());
  co_return fail(loaded->bytes.error());
}

/// `begin` and `end` are offsets in the torrent's pieces.
Task<Status> send_range(const Session& session, const Metainfo& metainfo, uint64_t begin, uint64_t end,
                        HttpExchange& exchange) {
  const Bytes id = metainfo.link.id();
  for (uint64_t at = begin; at < end;) {
    const auto piece = static_cast<uint32_t>(at / metainfo.piece_bytes);
    const uint64_t piece_end = std::min(end, (uint64_t{piece} + 1) * metainfo.piece_bytes);
    CO_TRY(auto loaded, co_await with_timeout(web_piece_limit, load_served_piece(session, id, piece)));
    Bytes part = loaded->bytes->substr(at % metainfo.piece_bytes, std::min(web_write_bytes, piece_end - at));
    // A slow client must not hold the piece.
    loaded.reset();
    at += part.size();
    Torrent* torrent = find_seed(session, id);
    const Instant next_at = torrent != nullptr ? torrent->count_upload(part.size()) : Instant();
    CO_TRY_STATUS(co_await exchange.write(std::move(part)));
    if (next_at > session.context().now()) co_await sleep_until(next_at);
  }
  co_return Status();
}

}  // namespace

Task<Status> serve_web_seed(Session& session, HttpExchange& exchange) {
  const HttpRequest& request = exchange.request();
  const std::string_view named = std::string_view(request.path).substr(web_seed_prefix.size());
  const std::string_view hash = named.substr(0, named.find('/'));
  const std::string_view path = named.substr(std::min(named.size(), hash.size() + 1));
  Bytes id;
  Torrent* torrent = from_hex(hash, id) ? find_seed(session, id) : nullptr;
  // Nobody gets more than from the port of peers.
  if (torrent == nullptr || torrent->is_private() || session.context().port_for(request.from.host) == 0)
    co_return co_await exchange.respond(HttpResponse::text(404, "this node seeds no public torrent with this hash\n"));
  const std::shared_ptr<const Metainfo> metainfo = torrent->metainfo();
  const auto file = std::ranges::find(metainfo->files, path, &TorrentFile::path);
  if (file == metainfo->files.end() || !torrent->content().is_selected(file - metainfo->files.begin()))
    co_return co_await exchange.respond(HttpResponse::text(404, "this node seeds no such file of the torrent\n"));

  HttpResponse head;
  head.headers = {{"Content-Type", "application/octet-stream"}, {"Accept-Ranges", "bytes"}};
  const std::string* header = request.header("Range");
  const std::optional<HttpRange> asked = header != nullptr ? HttpRange::parse(*header) : std::nullopt;
  const auto [offset, size] = asked.value_or(HttpRange{.first = 0}).within(file->bytes);
  if (asked && size == 0) {
    head.status = 416;
    head.headers.emplace_back("Content-Range", fmt::format("bytes */{}", file->bytes));
  } else if (asked) {
    head.status = 206;
    head.headers.emplace_back("Content-Range", fmt::format("bytes {}-{}/{}", offset, offset + size - 1, file->bytes));
  }
  CO_TRY_STATUS(co_await exchange.begin(std::move(head), size));
  if (request.method == HttpMethod::head) co_return Status();
  co_return co_await send_range(session, *metainfo, file->offset + offset, file->offset + offset + size, exchange);
}

}  // namespace asterism::swarms
