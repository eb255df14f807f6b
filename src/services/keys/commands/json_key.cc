#include "services/keys/commands/json_key.h"

namespace asterism::keys::documents {

Result<JsonKey> JsonKey::open(Call& call, BytesView name) {
  TRY(Key key, call.open(name, Type::json));
  return JsonKey(call, std::move(key));
}

Result<Value*> JsonKey::root() {
  if (root_) return &*root_;
  if (!key_.exists()) return refuse("ERR could not perform this operation on a key that doesn't exist");
  TRY(const Bytes text, key_.read());
  TRY(root_, parse(text, call_->budget()));
  return &*root_;
}

Result<Matches> JsonKey::match(std::span<const Step> steps) {
  TRY(Value* const document, root());
  return documents::match(steps, *document, call_->budget());
}

KeyChange::Event JsonKey::event() const {
  return {'d', call_->command.name == "json.forget" ? "json.del" : call_->command.name};
}

Status JsonKey::save() {
  TRY(const Bytes text, text_of(*root_, call_->budget()));
  TRY_STATUS(key_.assign(text, Type::json));
  return call_->keys.save_for(key_, {event()});
}

Status JsonKey::remove() { return call_->keys.remove_for(key_, event()); }

Result<Path> take_path(Call& call) { return Path::parse(call.left() > 0 ? call.next() : ".", call.budget()); }

std::unexpected<Error> missing_path(const Path& path, BytesView kind) {
  const BytesView shown = path.text.substr(0, 128);
  if (kind.empty()) return refuse("ERR Path '{}' does not exist", shown);
  const BytesView article = kind == "array" || kind == "object" ? "an" : "a";
  return refuse("ERR Path '{}' does not exist or not {} {}", shown, article, kind);
}

size_t nearest_place(int64_t index, size_t size) {
  const auto count = static_cast<int64_t>(size);
  return static_cast<size_t>(std::clamp<int64_t>(index < 0 ? index + count : index, 0, count - 1));
}

}  // namespace asterism::keys::documents
