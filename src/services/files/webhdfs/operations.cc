#include "services/files/webhdfs/operations.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <ranges>

#include "services/files/hdfs/blocks.h"
#include "services/files/hdfs/data_transfer.h"
#include "services/files/hdfs/semantics.h"

namespace asterism::webhdfs {

namespace {

namespace json = boost::json;
using hdfs::RemoteException;
namespace java = hdfs::java;

std::unexpected<RemoteException> refuse(std::string_view java_class, std::string message) {
  return std::unexpected(RemoteException(std::string(java_class), std::move(message)));
}

std::string home_of(const Call& call) { return "/user/" + call.user.name; }

// Reading.

Task<Outcome> get_file_status(const Environment& in, const Call& call) {
  CO_TRY(const Names::Entry entry, co_await in.files.find(call.user, call.path));
  co_return json_response({{"FileStatus", file_status("", entry)}});
}

Task<Outcome> list_status_batch(const Environment& in, const Call& call) {
  json::array statuses;
  CO_TRY(const Names::Entry entry, co_await in.files.find(call.user, call.path));
  Names::Page page;
  if (entry.kind != Names::Kind::directory) {
    page.entries.emplace_back("", entry);
  } else {
    CO_TRY(page, co_await in.files.list(call.user, call.path, call.from_client(call.text("startafter")),
                                        Names::page_entries_max));
  }
  for (const auto& [name, inner] : page.entries) statuses.push_back(file_status(call.to_client(name), inner));
  json::object listing{{"FileStatuses", {{"FileStatus", std::move(statuses)}}}};
  co_return json_response(
      {{"DirectoryListing", {{"partialListing", std::move(listing)}, {"remainingEntries", page.more ? 1 : 0}}}});
}

int64_t limit_of(std::optional<uint64_t> max) { return max ? static_cast<int64_t>(*max) : -1; }

Task<Outcome> get_content_summary(const Environment& in, const Call& call) {
  CO_TRY(const Files::Summary summary, co_await in.files.summarize(call.user, call.path));
  co_return json_response({{"ContentSummary",
                            {{"directoryCount", summary.directories},
                             {"fileCount", summary.files},
                             {"length", summary.bytes},
                             {"quota", limit_of(summary.names_max)},
                             {"spaceConsumed", summary.stored_bytes},
                             {"spaceQuota", limit_of(summary.bytes_max)},
                             {"typeQuota", json::object()}}}});
}

Task<Outcome> get_quota_usage(const Environment& in, const Call& call) {
  CO_TRY(const Names::Quota quota, co_await in.files.quota(call.user, call.path));
  co_return json_response({{"QuotaUsage",
                            {{"fileAndDirectoryCount", quota.names},
                             {"quota", limit_of(quota.names_max)},
                             {"spaceConsumed", quota.bytes},
                             {"spaceQuota", limit_of(quota.bytes_max)},
                             {"typeQuota", json::object()}}}});
}

/// Where clients read a block, the nearest first.
std::vector<Address> hosts_of(const Environment& in, const Names::Entry& file, const FileReader::Part& part) {
  const auto nodes = in.nodes();
  std::vector<NodeId> up;
  for (const auto& [node, address] : nodes) up.push_back(node);
  sort_nearest_first(up, in.self, in.places);
  std::vector<Address> hosts;
  for (const NodeId node : hdfs::choose_hosts(file, part, up)) hosts.push_back(nodes.at(node));
  return hosts;
}

Task<Outcome> get_file_block_locations(const Environment& in, const Call& call) {
  CO_TRY(const uint64_t offset, call.number("offset", 0));
  CO_TRY(const uint64_t bytes, call.number("length", INT64_MAX));
  CO_TRY(const auto reader, co_await hdfs::open_to_read(in.files, call.user, call.path));
  json::array blocks;
  for (const FileReader::Part& part : reader->parts()) {
    if (!hdfs::overlaps(part, offset, bytes)) continue;
    json::array hosts, names, racks, types;
    for (const Address& address : hosts_of(in, reader->entry(), part)) {
      hosts.emplace_back(address.host);
      names.emplace_back(address.to_string());
      racks.emplace_back("/default-rack/" + address.to_string());
      types.emplace_back("DISK");
    }
    blocks.push_back({{"cachedHosts", json::array()},
                      {"corrupt", false},
                      {"hosts", std::move(hosts)},
                      {"length", part.bytes},
                      {"names", std::move(names)},
                      {"offset", part.offset},
                      {"storageTypes", std::move(types)},
                      {"topologyPaths", std::move(racks)}});
  }
  co_return json_response({{"BlockLocations", {{"BlockLocation", std::move(blocks)}}}});
}

json::object located_block(const Environment& in, const Names::Entry& file, const FileReader::Part& part) {
  json::array locations, types;
  for (const Address& address : hosts_of(in, file, part)) {
    locations.push_back({{"adminState", "NORMAL"},
                         {"hostName", address.host},
                         {"infoPort", 0},
                         {"ipAddr", address.host},
                         {"ipcPort", 0},
                         {"name", address.to_string()},
                         {"networkLocation", "/default-rack"},
                         {"storageID", address.to_string()},
                         {"xferPort", address.port}});
    types.emplace_back("DISK");
  }
  const hdfs::proto::Block block = hdfs::block_of(file, part);
  return {{"block",
           {{"blockId", block.id()},
            {"blockPoolId", block.pool()},
            {"generationStamp", block.generation()},
            {"numBytes", block.bytes()}}},
          {"blockToken", json::object{{"urlString", "AAAAAA"}}},  // an empty one: these clients read with OPEN
          {"cachedLocations", json::array()},
          {"isCorrupt", false},
          {"locations", std::move(locations)},
          {"startOffset", part.offset},
          {"storageTypes", std::move(types)}};
}

/// The older form of the same, which Hadoop's client asked for before version 3.4.
Task<Outcome> get_block_locations(const Environment& in, const Call& call) {
  CO_TRY(const uint64_t offset, call.number("offset", 0));
  CO_TRY(const uint64_t bytes, call.number("length", INT64_MAX));
  CO_TRY(const auto reader, co_await hdfs::open_to_read(in.files, call.user, call.path));
  json::array blocks;
  for (const FileReader::Part& part : reader->parts())
    if (hdfs::overlaps(part, offset, bytes)) blocks.push_back(located_block(in, reader->entry(), part));
  json::value last;
  if (!reader->parts().empty()) last = located_block(in, reader->entry(), reader->parts().back());
  co_return json_response({{"LocatedBlocks",
                            {{"fileLength", reader->entry().bytes},
                             {"isLastBlockComplete", true},
                             {"isUnderConstruction", reader->entry().writer != 0},
                             {"lastLocatedBlock", std::move(last)},
                             {"locatedBlocks", std::move(blocks)}}}});
}

Task<Outcome> get_file_checksum(const Environment& in, const Call& call) {
  CO_TRY(const auto reader, co_await hdfs::open_to_read(in.files, call.user, call.path));
  CO_TRY(const hdfs::FileChecksum sum, co_await hdfs::checksum_file(*reader));
  co_return json_response(
      {{"FileChecksum", {{"algorithm", sum.algorithm}, {"bytes", to_hex(sum.bytes)}, {"length", sum.bytes.size()}}}});
}

Task<Outcome> get_acl_status(const Environment& in, const Call& call) {
  CO_TRY(const Names::Entry entry, co_await in.files.find(call.user, call.path));
  co_return json_response({{"AclStatus",
                            {{"entries", json::array()},
                             {"group", entry.group},
                             {"owner", entry.owner},
                             {"permission", fmt::format("{:o}", entry.mode)},
                             {"stickyBit", (entry.mode & 01000) != 0}}}});
}

json::object storage_policy() {
  return {{"copyOnCreateFile", false},
          {"creationFallbacks", json::array()},
          {"id", hdfs::storage_policy_id},
          {"name", hdfs::storage_policy},
          {"replicationFallbacks", json::array()},
          {"storageTypes", json::array(1, "DISK")}};
}

Task<Outcome> get_storage_policy(const Environment& in, const Call& call) {
  CO_TRY(std::ignore, co_await in.files.find(call.user, call.path));
  co_return json_response({{"BlockStoragePolicy", storage_policy()}});
}

Task<Outcome> get_storage_policies(const Environment&, const Call&) {
  co_return json_response(
      {{"BlockStoragePolicies", json::object{{"BlockStoragePolicy", json::array(1, storage_policy())}}}});
}

/// Begins or renews a hold (held_files.h). Not an operation of Hadoop's, nor is RELEASE.
Task<Outcome> hold(const Environment& in, const Call& call) {
  CO_TRY(const uint64_t number, call.number("hold", 0));
  auto reader = co_await in.files.open(call.user, call.path);
  if (!reader && reader.error().code != ErrorCode::not_found) co_return fail(reader.error());
  const HeldFiles::Key key{call.user.name, number};
  if (!reader && in.held.find(key) == nullptr) co_return fail(reader.error());
  if (!in.held.hold(key, reader ? std::move(*reader) : nullptr)) co_return boolean_response(false);
  co_return json_response({{"boolean", true}, {"FileStatus", file_status("", in.held.find(key)->entry())}});
}

Task<Outcome> release(const Environment& in, const Call& call) {
  CO_TRY(const uint64_t number, call.number("hold", 0));
  in.held.release({call.user.name, number});
  co_return empty_response();
}

Task<Outcome> get_status(const Environment& in, const Call& call) {
  // A mount asks at every statfs, which must not walk the names.
  CO_TRY(const bool walks, call.flag("recursive", true));
  const Files::Space space = walks ? co_await hdfs::space_with_small_files(in.files) : co_await in.files.space();
  co_return json_response({{"FsStatus",
                            {{"capacity", space.used_bytes + space.free_bytes},
                             {"remaining", space.free_bytes},
                             {"used", space.used_bytes}}}});
}

Task<Outcome> get_server_defaults(const Environment& in, const Call&) {
  co_return json_response({{"FsServerDefaults",
                            {{"blockSize", Names::usual_block_bytes},
                             {"bytesPerChecksum", hdfs::chunk_bytes},
                             {"checksumType", static_cast<int>(hdfs::proto::CHECKSUM_CRC32C)},
                             {"defaultStoragePolicyId", 0},
                             {"encryptDataTransfer", false},
                             {"fileBufferSize", 4096},
                             {"keyProviderUri", ""},
                             {"replication", hdfs::replication_unless_told},
                             {"trashInterval", in.files.trash_kept().count()},
                             {"writePacketSize", 64 << 10}}}});
}

Task<Outcome> get_home_directory(const Environment&, const Call& call) {
  co_return json_response({{"Path", home_of(call)}});
}

Task<Outcome> get_trash_root(const Environment&, const Call& call) {
  co_return json_response({{"Path", home_of(call) + "/.Trash"}});
}

Task<Outcome> get_delegation_token(const Environment& in, const Call& call) {
  if (in.tokens == nullptr) co_return json_response({{"Token", nullptr}});
  CO_TRY(const auto token, in.tokens->issue(call.user.name, call.text("service")));
  co_return json_response({{"Token", {{"urlString", hdfs::to_url(token)}}}});
}

Task<Outcome> check_access(const Environment& in, const Call& call) {
  const std::string& wanted = call.text("fsaction");
  constexpr std::string_view rights = "rwx";
  uint16_t access = 0;
  for (size_t i = 0; i < wanted.size(); ++i) {
    if (wanted.size() != rights.size() || (wanted[i] != rights[i] && wanted[i] != '-'))
      co_return std::unexpected(invalid_parameter("fsaction", "it has to look like r-x").error());
    if (wanted[i] != '-') access |= 4 >> i;
  }
  CO_TRY_STATUS(co_await in.files.check_access(call.user, call.path, access));
  co_return empty_response();
}

// Changing.

Task<Outcome> make_directories(const Environment& in, const Call& call) {
  CO_TRY(const uint16_t mode, call.permission(0755));
  const Status made = co_await in.files.make_directory(call.user, call.path, mode, true);
  if (!made) co_return hdfs::not_made(made.error());
  co_return boolean_response(true);
}

/// Anything that has a name. Not an operation of Hadoop's, nor is EDIT.
Task<Outcome> make(const Environment& in, const Call& call) {
  Files::New made{.owner = call.text("owner"), .group = call.text("group"), .target = call.text("target"), .device = 0};
  CO_TRY(made.kind, call.kind());
  CO_TRY(made.mode, call.permission(0644));
  CO_TRY(made.device, call.number("device", 0));
  CO_TRY(const Names::Entry entry, co_await in.files.make(call.user, call.path, std::move(made)));
  co_return json_response({{"FileStatus", file_status("", entry)}});
}

/// Where a call leads.
Result<std::string> destination_of(const Call& call) {
  const std::string& to = call.text("destination");
  if (!to.starts_with('/')) return invalid_parameter("destination", "it has to be an absolute path");
  return call.from_client(to);
}

/// Gives a file another name. Not an operation of Hadoop's either.
Task<Outcome> link(const Environment& in, const Call& call) {
  CO_TRY(std::string to, destination_of(call));
  CO_TRY(const Names::Entry entry, co_await in.files.link(call.user, call.path, std::move(to)));
  co_return json_response({{"FileStatus", file_status("", entry)}});
}

Task<Outcome> rename(const Environment& in, const Call& call) {
  CO_TRY(const std::string to, destination_of(call));
  CO_TRY(const auto options, call.words("renameoptions", {"NONE", "OVERWRITE", "TO_TRASH"}));
  if (options.empty()) {
    CO_TRY(const bool renamed, co_await hdfs::rename_into(in.files, call.user, call.path, to));
    co_return boolean_response(renamed);
  }
  CO_TRY(const bool keep, call.flag("keep", false));
  CO_TRY_STATUS(co_await hdfs::rename_exactly(in.files, call.user, call.path, to, options.contains("OVERWRITE"), keep));
  co_return empty_response();
}

Task<Outcome> remove(const Environment& in, const Call& call) {
  CO_TRY(const bool recursive, call.flag("recursive", false));
  CO_TRY(const bool keep, call.flag("keep", false));
  CO_TRY(const bool skips_trash, call.flag("skiptrash", true));
  if (!skips_trash && in.files.trash_kept().count() > 0)
    co_return std::unexpected(
        invalid_parameter("skiptrash", "DELETE does not use the trash: RENAME the path into that of GETTRASHROOT")
            .error());
  if (keep) {
    CO_TRY_STATUS(co_await in.files.remove(call.user, call.path, false, true));
    co_return boolean_response(true);
  }
  CO_TRY(const bool removed, co_await hdfs::remove(in.files, call.user, call.path, recursive));
  co_return boolean_response(removed);
}

Task<Outcome> truncate(const Environment& in, const Call& call) {
  if (call.text("newlength").empty())
    co_return std::unexpected(invalid_parameter("newlength", "it is missing").error());
  CO_TRY(const uint64_t bytes, call.number("newlength", 0));
  CO_TRY_STATUS(co_await in.files.truncate(call.user, call.path, bytes));
  co_return boolean_response(true);
}

Task<Outcome> set_permission(const Environment& in, const Call& call) {
  CO_TRY(const uint16_t mode, call.permission(0755));
  CO_TRY_STATUS(co_await in.files.set_mode(call.user, call.path, mode));
  co_return empty_response();
}

Task<Outcome> set_owner(const Environment& in, const Call& call) {
  CO_TRY_STATUS(co_await in.files.set_owner(call.user, call.path, call.text("owner"), call.text("group")));
  co_return empty_response();
}

Task<Outcome> concatenate(const Environment& in, const Call& call) {
  std::vector<std::string> sources;
  for (const auto source : std::views::split(call.text("sources"), ','))
    sources.push_back(call.from_client({source.begin(), source.end()}));
  CO_TRY_STATUS(co_await in.files.concatenate(call.user, call.path, std::move(sources)));
  co_return empty_response();
}

Task<Outcome> change_acl(const Environment&, const Call&) { co_return hdfs::no_acls(); }

Task<Outcome> set_storage_policy(const Environment& in, const Call& call) {
  std::string policy(call.operation == "SETSTORAGEPOLICY" ? call.text("storagepolicy") : hdfs::storage_policy);
  CO_TRY_STATUS(co_await hdfs::set_storage_policy(in.files, call.user, call.path, std::move(policy)));
  co_return empty_response();
}

Task<Outcome> set_times(const Environment& in, const Call& call) {
  CO_TRY(const auto modified, call.time("modificationtime"));
  CO_TRY(const auto accessed, call.time("accesstime"));
  CO_TRY_STATUS(co_await in.files.set_times(call.user, call.path, modified, accessed));
  co_return empty_response();
}

Task<Outcome> set_replication(const Environment& in, const Call& call) {
  CO_TRY(const uint64_t copies, call.number("replication", hdfs::replication_unless_told));
  CO_TRY(const bool done,
         co_await hdfs::set_replication(in.files, call.user, call.path,
                                        static_cast<uint32_t>(std::min<uint64_t>(copies, UINT32_MAX))));
  co_return boolean_response(done);
}

/// A missing one and the largest number: it stays as it is. -1: there is none any more.
Result<std::optional<uint64_t>> quota_of(const Call& call, const std::string& name) {
  if (call.text(name) == "-1") return Files::no_limit;
  TRY(const uint64_t max, call.number(name, INT64_MAX));
  return max == INT64_MAX ? std::nullopt : std::optional(max);
}

Task<Outcome> set_quota(const Environment& in, const Call& call) {
  CO_TRY(const auto names_max, quota_of(call, "namespacequota"));
  CO_TRY(const auto bytes_max, quota_of(call, "storagespacequota"));
  CO_TRY_STATUS(co_await in.files.set_quota(call.user, call.path, names_max, bytes_max));
  co_return empty_response();
}

// Extended attributes.

Task<Outcome> get_attributes(const Environment& in, const Call& call) {
  CO_TRY(const Names::Attributes attributes, co_await in.files.attributes(call.user, call.path));
  CO_TRY(const auto encodings, call.words("encoding", {"TEXT", "HEX", "BASE64"}));
  const std::string encoding = encodings.empty() ? "" : *encodings.begin();
  const std::set<std::string> wanted(call.attribute_names.begin(), call.attribute_names.end());
  json::array found;
  for (const auto& [name, value] : attributes)
    if (wanted.empty() || wanted.contains(name))
      found.push_back({{"name", name}, {"value", print_attribute(value, encoding)}});
  if (found.size() < wanted.size())
    co_return refuse(java::io, "At least one of the attributes provided was not found.");
  co_return json_response({{"XAttrs", std::move(found)}});
}

Task<Outcome> list_attributes(const Environment& in, const Call& call) {
  CO_TRY(const Names::Attributes attributes, co_await in.files.attributes(call.user, call.path));
  json::array names;
  for (const auto& [name, value] : attributes) names.emplace_back(name);
  co_return json_response({{"XAttrNames", json::serialize(names)}});
}

Task<Outcome> set_attribute(const Environment& in, const Call& call) {
  CO_TRY(Bytes value, parse_attribute(call.text("xattr.value")));
  CO_TRY(const auto flags, call.words("flag", {"CREATE", "REPLACE"}));
  const hdfs::AttributeFlags allowed{.create = flags.empty() || flags.contains("CREATE"),
                                     .replace = flags.empty() || flags.contains("REPLACE")};
  CO_TRY_STATUS(
      co_await hdfs::set_attribute(in.files, call.user, call.path, call.text("xattr.name"), std::move(value), allowed));
  co_return empty_response();
}

Task<Outcome> remove_attribute(const Environment& in, const Call& call) {
  CO_TRY_STATUS(co_await in.files.set_attribute(call.user, call.path, call.text("xattr.name"), std::nullopt));
  co_return empty_response();
}

struct Operation {
  HttpMethod method;
  std::string_view name;
  Task<Outcome> (*run)(const Environment&, const Call&);
};

constexpr Operation operations[] = {
    {HttpMethod::get, "GETFILESTATUS", get_file_status},
    {HttpMethod::get, "GETFILELINKSTATUS", get_file_status},
    {HttpMethod::get, "LISTSTATUS_BATCH", list_status_batch},
    {HttpMethod::get, "GETCONTENTSUMMARY", get_content_summary},
    {HttpMethod::get, "GETQUOTAUSAGE", get_quota_usage},
    {HttpMethod::get, "GETFILEBLOCKLOCATIONS", get_file_block_locations},
    {HttpMethod::get, "GET_BLOCK_LOCATIONS", get_block_locations},
    {HttpMethod::get, "GETACLSTATUS", get_acl_status},
    {HttpMethod::get, "GETSTORAGEPOLICY", get_storage_policy},
    {HttpMethod::get, "GETALLSTORAGEPOLICY", get_storage_policies},
    {HttpMethod::get, "GETFILECHECKSUM", get_file_checksum},
    {HttpMethod::get, "GETSTATUS", get_status},
    {HttpMethod::get, "GETSERVERDEFAULTS", get_server_defaults},
    {HttpMethod::get, "GETHOMEDIRECTORY", get_home_directory},
    {HttpMethod::get, "GETTRASHROOT", get_trash_root},
    {HttpMethod::get, "GETDELEGATIONTOKEN", get_delegation_token},
    {HttpMethod::get, "CHECKACCESS", check_access},
    {HttpMethod::get, "GETXATTRS", get_attributes},
    {HttpMethod::get, "LISTXATTRS", list_attributes},
    {HttpMethod::put, "MKDIRS", make_directories},
    {HttpMethod::put, "MAKE", make},
    {HttpMethod::put, "LINK", link},
    {HttpMethod::put, "RENAME", rename},
    {HttpMethod::put, "SETPERMISSION", set_permission},
    {HttpMethod::put, "SETOWNER", set_owner},
    {HttpMethod::put, "SETTIMES", set_times},
    {HttpMethod::put, "SETREPLICATION", set_replication},
    {HttpMethod::put, "SETQUOTA", set_quota},
    {HttpMethod::put, "SETXATTR", set_attribute},
    {HttpMethod::put, "REMOVEXATTR", remove_attribute},
    {HttpMethod::put, "SETACL", change_acl},
    {HttpMethod::put, "MODIFYACLENTRIES", change_acl},
    {HttpMethod::put, "REMOVEACLENTRIES", change_acl},
    {HttpMethod::put, "REMOVEDEFAULTACL", change_acl},
    {HttpMethod::put, "REMOVEACL", change_acl},
    {HttpMethod::put, "SETSTORAGEPOLICY", set_storage_policy},
    {HttpMethod::put, "HOLD", hold},
    {HttpMethod::put, "RELEASE", release},
    {HttpMethod::post, "UNSETSTORAGEPOLICY", set_storage_policy},
    {HttpMethod::post, "CONCAT", concatenate},
    {HttpMethod::post, "TRUNCATE", truncate},
    {HttpMethod::delete_, "DELETE", remove},
};

}  // namespace

Task<Outcome> run(const Environment& environment, const Call& call) {
  const HttpMethod method = call.method == HttpMethod::head ? HttpMethod::get : call.method;
  for (const Operation& each : operations)
    if (each.method == method && each.name == call.operation) co_return co_await each.run(environment, call);
  co_return std::unexpected(
      invalid_parameter("op", fmt::format("there is no {} {}", to_string(call.method), call.operation)).error());
}

}  // namespace asterism::webhdfs
