#include "services/swarms/wire/krpc.h"

#include "services/swarms/wire/bencode.h"
#include "services/swarms/wire/digest.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

Bytes Krpc::encode(bool v6) const {
  Bencoder out;
  out.dictionary();
  if (kind == Kind::error) {
    out.text("e").list().number(error).text(method).end();
    return out.text("t", transaction).text("y", "e").end().take();
  }
  if (kind == Kind::query) {
    out.text("a").dictionary().text("id", sender);
    if (method == "get_peers" || method == "announce_peer") out.text("info_hash", target);
    if (method == "announce_peer") out.number("port", port).text("token", token);
    if (method == "find_node") out.text("target", target);
    out.end().text("q", method);
    if (read_only) out.number("ro", 1);
    return out.text("t", transaction).text("y", "q").end().take();
  }
  out.text("ip", seen_at).text("r").dictionary().text("id", sender);
  Bytes packed;
  for (const overlay::Contact& node : nodes) packed.append(node.key.bytes(sha1_bytes)).append(node.at.bytes());
  if (!target.empty()) out.text(v6 ? "nodes6" : "nodes", packed);
  if (!token.empty()) out.text("token", token);
  if (!values.empty()) out.texts("values", values);
  return out.end().text("t", transaction).text("y", "r").end().take();
}

Result<Krpc> Krpc::decode(BytesView datagram, bool v6) {
  if (datagram.size() > bytes_max) return fail(ErrorCode::too_large, "the datagram is too large for the DHT");
  TRY(const Bencoded all, bdecode(datagram));
  Krpc message{.transaction = Bytes(all["t"].text), .method = std::string(all["q"].text)};
  const BytesView type = all["y"].text;
  message.kind = type == "q" ? Kind::query : type == "r" ? Kind::response : Kind::error;
  if (type == "e") return message;
  const Bencoded& body = all[type == "q" ? "a" : "r"];
  message.sender = body["id"].text;
  message.target = (body["info_hash"] ? body["info_hash"] : body["target"]).text;
  message.token = body["token"].text;
  if (message.kind == Kind::error || message.sender.size() != sha1_bytes || message.transaction.size() > 16 ||
      (!message.target.empty() && message.target.size() != sha1_bytes) || message.token.size() > token_bytes_max)
    return fail(ErrorCode::corrupt, "the DHT message is malformed");
  message.port = static_cast<uint16_t>(body["port"].up_to(UINT16_MAX).value_or(0));
  message.implied_port = body["implied_port"].number != 0;
  message.read_only = all["ro"].number != 0;
  message.values = body["values"].texts();
  const size_t endpoint_bytes = v6 ? endpoint_v6_bytes : endpoint_v4_bytes;
  for (ByteReader in(body[v6 ? "nodes6" : "nodes"].text); in.remaining() >= sha1_bytes + endpoint_bytes;) {
    const overlay::Key key = overlay::Key::of(in.raw(sha1_bytes));
    message.nodes.push_back({key, overlay::Locator(in.raw(endpoint_bytes))});
  }
  return message;
}

}  // namespace asterism::swarms
