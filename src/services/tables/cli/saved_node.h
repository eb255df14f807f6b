// One node's tables as a snapshot or a backup has them.
#pragma once

#include <memory>

#include "services/tables/schema/schema.h"
#include "services/tables/service/snapshot_manifest.h"

namespace asterism {

/// The keys of one table of the store, in order.
class SavedRows {
 public:
  virtual ~SavedRows() = default;
  /// False at the end and after an error: check status() then.
  virtual bool valid() const = 0;
  /// Both are views until next().
  virtual BytesView key() const = 0;
  virtual BytesView value() const = 0;
  virtual void next() = 0;
  virtual Status status() const = 0;
};

/// The store must outlive the result.
std::unique_ptr<SavedRows> rows_in_store(const KeyValueStore& store, uint32_t table);

class SavedNode {
 public:
  virtual ~SavedNode() = default;
  /// For messages.
  virtual const std::string& path() const = 0;
  virtual const SnapshotManifest& manifest() const = 0;
  virtual const tables::Schema& schema() const = 0;
  /// By the table's number. Tables must be read one at a time, in the order of keyspace and name, and hints last.
  virtual std::unique_ptr<SavedRows> rows(uint32_t table) = 0;
};

}  // namespace asterism
