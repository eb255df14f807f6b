#include "services/keys/upload.h"

#include "engine/base/base64.h"

namespace asterism::keys {

constexpr Duration upload_idle_max = 60s;

std::vector<JsonMember> Upload::members_and(std::vector<JsonMember> others) {
  using enum JsonMember::Type;
  others.insert(others.end(), {{"upload", number}, {"size", number}, {"at", number}, {"part", text}});
  return others;
}

Result<std::optional<Bytes>> Upload::add(const JsonCall& call) {
  const uint64_t size = call.number("size"), at = call.number("at");
  if (size > bytes_max_) return fail(ErrorCode::too_large, "a message has at most {} bytes", bytes_max_);
  Bytes part;
  if (!from_base64(call.text("part"), part, SIZE_MAX) || at + part.size() > size)
    return fail(ErrorCode::invalid_argument, "the part is no base64, or ends behind the message");
  // A message of one part leaves that of another sender alone.
  if (part.size() == size) return part;
  if (at == 0) {
    number_ = call.number("upload");
    gathered_.clear();
    gathered_.reserve(size);
  }
  if (number_ != call.number("upload") || at != gathered_.size())
    return fail(ErrorCode::not_found, "this node lacks the earlier parts of the message");
  gathered_ += part;
  if (gathered_.size() == size) return std::exchange(gathered_, {});
  idle_.arm(executor_.now() + upload_idle_max, [this] { Bytes().swap(gathered_); });
  return std::nullopt;
}

}  // namespace asterism::keys
