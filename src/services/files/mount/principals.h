// Owners and groups: names in the cluster, numbers on this machine.
#pragma once

#include <map>
#include <string>

namespace asterism {

/// A number without a name is its digits in the cluster, and a name that is unknown here maps to `nobody`.
class Principals {
 public:
  /// The cluster's user in whose name all is done is the one who runs this process.
  explicit Principals(std::string own_name);

  unsigned user(const std::string& name);
  unsigned group(const std::string& name);
  std::string user_name(unsigned number) const;
  std::string group_name(unsigned number) const;

 private:
  const std::string own_name_;
  std::map<std::string, unsigned> users_, groups_;
};

}  // namespace asterism
