#include "services/files/cluster/open_pieces.h"

namespace asterism {

static Bytes encode_numbers(std::initializer_list<uint64_t> numbers) {
  Bytes bytes;
  for (const uint64_t number : numbers) ByteWriter(bytes).varint(number);
  return bytes;
}

OpenPieces::OpenPieces(ServiceContext& context, NamesClient& names, PieceNetwork& pieces)
    : context_(context), names_(names), pieces_(pieces) {
  context.member.rpc.handle(rpc_method::piece_rescue,
                            [this](RpcRequest request) { return answer(std::move(request)); });
  context.member.rpc.handle(rpc_method::piece_note, [this](RpcRequest request) -> Task<Result<Bytes>> {
    ByteReader in(request.payload);
    const Writer writer{in.varint(), in.varint()};
    const Note note{.piece = in.varint(), .offset = in.varint()};
    if (in.failed()) co_return fail(ErrorCode::invalid_argument, "a malformed note about a piece");
    if (notes_.insert_or_assign(writer, note).second) oldest_first_.push_back(writer);
    if (notes_.size() > notes_max) {
      notes_.erase(oldest_first_.front());
      oldest_first_.pop_front();
    }
    co_return Bytes();
  });
}

void OpenPieces::announce(Writer writer, const PieceWriter& piece, uint64_t offset) {
  const Bytes note = encode_numbers({writer.first, writer.second, piece.piece(), offset});
  for (const NodeId node : piece.nodes())
    context_.member.rpc.send(node, rpc_method::piece_note, note, RpcPriority::bulk);
}

Task<Result<Bytes>> OpenPieces::answer(RpcRequest request) {
  ByteReader in(request.payload);
  const Writer writer{in.varint(), in.varint()};
  const uint64_t finished = in.varint();
  const auto found = notes_.find(writer);
  if (in.failed() || found == notes_.end()) co_return fail(ErrorCode::not_found, "no piece of this writer is known");
  Note note = found->second;
  if (finished == note.piece) {
    PieceStore& store = pieces_.store();
    while (store.is_busy(note.piece)) co_await sleep_for(10ms);
    if (store.writes(note.piece)) CO_TRY_STATUS(co_await store.finish(note.piece));
    CO_TRY(note.bytes, co_await store.size_of(note.piece));
  }
  co_return encode_numbers({note.piece, note.offset, note.bytes});
}

Task<Result<OpenPieces::Note>> OpenPieces::ask(NodeId node, Writer writer, uint64_t finished) {
  constexpr Duration limit = 10s;
  CO_TRY(const Bytes bytes, co_await context_.member.rpc.call(node, rpc_method::piece_rescue,
                                                              encode_numbers({writer.first, writer.second, finished}),
                                                              context_.executor.now() + limit));
  ByteReader in(bytes);
  co_return Note{.piece = in.varint(), .offset = in.varint(), .bytes = in.varint()};
}

Task<Status> OpenPieces::rescue(Writer old, FileWriter& next) {
  for (const auto& [node, info] : std::map(context_.member.cluster.nodes())) {
    if (node != context_.self && !context_.member.liveness.up(node)) continue;
    const Result<Note> known = co_await ask(node, old, 0);
    if (!known || known->offset > next.bytes()) continue;
    // A piece that has come into the file must not get a shorter copy.
    files::proto::Question question;
    question.set_locate(known->piece);
    CO_TRY(const files::proto::Answer place, co_await names_.ask(administrator, std::move(question)));
    if (place.pieces(0).copies() != 0) continue;
    const PieceClaim claim(pieces_, known->piece);
    const Result<Note> copy = co_await ask(node, old, known->piece);
    if (!copy || copy->piece != known->piece) continue;
    // The copies differ only in their length, so each adds what the file still lacks.
    while (next.bytes() < copy->offset + copy->bytes) {
      auto bytes = co_await pieces_.read(copy->piece, {node}, next.bytes() - copy->offset, FileReader::read_bytes_max);
      if (!bytes || bytes->empty()) break;
      CO_TRY_STATUS(co_await next.write(std::move(*bytes)));
    }
    CO_TRY_STATUS(co_await next.sync());
    pieces_.drop(node, std::span(&copy->piece, 1));
  }
  co_return Status();
}

}  // namespace asterism
