#include "services/files/mount/principals.h"

#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include "engine/base/parse_as.h"

namespace asterism {

namespace {

constexpr unsigned nobody = 65534;

unsigned id_in_name(const std::string& name) { return parse_as<unsigned>(name).value_or(nobody); }

}  // namespace

Principals::Principals(std::string own_name) : own_name_(std::move(own_name)) { users_[own_name_] = ::geteuid(); }

unsigned Principals::user(const std::string& name) {
  const auto [known, first] = users_.try_emplace(name, nobody);
  if (!first) return known->second;
  const passwd* found = ::getpwnam(name.c_str());
  return known->second = found != nullptr ? found->pw_uid : id_in_name(name);
}

unsigned Principals::group(const std::string& name) {
  const auto [known, first] = groups_.try_emplace(name, nobody);
  if (!first) return known->second;
  const ::group* found = ::getgrnam(name.c_str());
  return known->second = found != nullptr ? found->gr_gid : id_in_name(name);
}

std::string Principals::user_name(unsigned number) const {
  if (number == ::geteuid()) return own_name_;
  const passwd* found = ::getpwuid(number);
  return found != nullptr ? found->pw_name : std::to_string(number);
}

std::string Principals::group_name(unsigned number) const {
  const ::group* found = ::getgrgid(number);
  return found != nullptr ? found->gr_name : std::to_string(number);
}

}  // namespace asterism
