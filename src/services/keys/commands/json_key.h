// A key with a JSON document while a command works on it. It is stored as one text without spaces. Pure.
#pragma once

#include "services/keys/commands/call.h"
#include "services/keys/json/match.h"

namespace asterism::keys::documents {

class JsonKey {
 public:
  /// The call must outlive it. Errors of all calls: those of Keyspace.
  static Result<JsonKey> open(Call& call, BytesView name);

  /// Also after replace().
  bool exists() const { return root_ || key_.exists(); }
  uint64_t held_bytes() const { return key_.held_bytes(); }
  /// As it is stored. The key must exist.
  Result<Bytes> stored_text() { return key_.read(); }
  /// The first call parses the document. Errors also: invalid_argument, if the key does not exist.
  Result<Value*> root();
  Result<Matches> match(std::span<const Step> steps);
  /// Without reading the old document.
  void replace(Value root) { root_ = std::move(root); }

  // Both raise the command's event.

  /// After root() or replace().
  Status save();
  Status remove();

 private:
  JsonKey(Call& call, Key key) : call_(&call), key_(std::move(key)) {}
  KeyChange::Event event() const;

  Call* call_;
  Key key_;
  std::optional<Value> root_;
};

/// The next argument, or the legacy path of the root if there is none.
Result<Path> take_path(Call& call);
/// For a legacy path. `kind` is as type_of() says, or empty for any.
std::unexpected<Error> missing_path(const Path& path, BytesView kind = {});
/// The place of an index in an array that is not empty. A negative index counts from the end, and one beyond either
/// end means the nearest element.
size_t nearest_place(int64_t index, size_t size);

}  // namespace asterism::keys::documents
