// State by key that exists only while requests use it.
#pragma once

#include <map>
#include <utility>

#include "engine/base/bytes.h"

namespace asterism::tables {

/// Must outlive its handles.
template <class Value>
class InUse {
  struct Entry {
    Value value;
    size_t users = 0;
  };
  using Entries = std::map<Bytes, Entry>;

 public:
  /// The value is destroyed with its last handle.
  class Handle {
   public:
    Handle(Entries& entries, Entries::iterator entry) : entries_(entries), entry_(entry) { ++entry_->second.users; }
    Handle(const Handle& other) : Handle(other.entries_, other.entry_) {}
    Handle& operator=(const Handle&) = delete;
    ~Handle() {
      if (--entry_->second.users == 0) entries_.erase(entry_);
    }
    Value* operator->() const { return &entry_->second.value; }
    Value& operator*() const { return entry_->second.value; }

   private:
    Entries& entries_;
    Entries::iterator entry_;
  };

  /// Makes a value if the key is not in use.
  Handle use(Bytes key) { return Handle(entries_, entries_.try_emplace(std::move(key)).first); }
  size_t size() const { return entries_.size(); }

 private:
  Entries entries_;
};

}  // namespace asterism::tables
