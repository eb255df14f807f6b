// The keys of flat buckets that one group has: the commands and questions of names_objects.h, with versions and locks.
// The sending node checks the rights. Pure.
#pragma once

#include "services/files/flat/events.h"
#include "services/files/flat/key_versions.h"
#include "services/files/piece_records.h"

namespace asterism::flat {

class Objects {
 public:
  // All replicas have to agree on these.
  static constexpr uint64_t requests_remembered = 10'000;
  static constexpr size_t imports_forgotten_at_once = 1000;

  /// The map must outlive this object.
  explicit Objects(OrderedMap& map) : map_(map) {}

  /// Applies a command about objects or pieces. `now`: the leader's time.
  Result<Answer> take(const files::proto::Step& step, WallTime now);
  Result<Answer> answer(const files::proto::Question& question) const;

  const PieceRecords& piece_records() const { return piece_records_; }
  const Events& events() const { return events_; }
  const NamesObjects& uploads() const { return uploads_; }

 private:
  Result<ObjectAnswer> change(const Names::Caller& caller, const ObjectStep& step);
  Result<ObjectAnswer> put_once(const ObjectStep& step, WallTime now);
  Result<ObjectAnswer> put(const ObjectStep& step, WallTime now);
  /// Returns the content that a put names. Sets `refusal` if that content does not exist.
  Result<Content> gather_content(const ObjectStep& step, KeyVersions& key, ObjectAnswer::Refusal& refusal) const;
  /// Gives the version its number, and makes it the latest. A null version takes the place of the one before.
  Result<ObjectAnswer> push(const ObjectStep& step, KeyVersions& key, ObjectVersion version, const Content& content);
  Result<ObjectAnswer> remove(const ObjectStep& step, WallTime now);
  Result<ObjectAnswer> describe(const ObjectStep& step, WallTime now);
  Result<ObjectAnswer> import_version(const ObjectStep& step, WallTime now);
  Result<uint64_t> closed_generation(uint64_t bucket) const;
  Status close(const ObjectStep& step);
  Result<ObjectAnswer> close_if_empty(const ObjectStep& step);
  /// Forgets a batch of the bucket's import marks, and returns whether to call again.
  Result<bool> end_import(const ObjectStep& step);
  Status get(const files::proto::Question& question, Answer& out) const;

  OrderedMap& map_;
  Names pieces_{map_};  // holds no paths here, only shared and released pieces
  NamesObjects uploads_{pieces_};
  Events events_{map_};
  PiecePlaces places_{map_};
  PieceRecords piece_records_{pieces_, places_};
};

}  // namespace asterism::flat
