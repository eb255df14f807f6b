// The bytes of a request on their way into the store: unframed, bounded, hashed and checked. Also those of a copy.
#pragma once

#include "services/files/cluster/cluster_reader.h"
#include "services/files/s3/call.h"

namespace asterism::s3 {

/// Of one PUT or part, and of a document in a request.
inline constexpr uint64_t put_bytes_max = uint64_t{5} << 30, document_bytes_max = 4 << 20;

/// The next bytes; none at the end.
using ByteSource = std::function<Task<Checked<Bytes>>()>;
using ByteSink = std::function<Task<Status>(Buffer)>;

struct Received {
  uint64_t bytes = 0;
  std::map<ChecksumKind, Bytes> sums{};  // always with MD5
  std::optional<ChecksumKind> kind{};    // of the checksum that is stored with the bytes

  const Bytes& md5() const { return sums.at(ChecksumKind::md5); }
  Digests digests() const;
};

/// Passes all bytes on, and computes their MD5 and the sums of `kinds`: those of large ones outside the core.
Task<Checked<Received>> pass_bytes(Call& call, ByteSource source, ByteSink sink, uint64_t bytes_max,
                                   std::vector<ChecksumKind> kinds);

/// The body, which has passed all checks that the request asks for when this succeeds. `wanted`: the kind of checksum
/// to be stored in the place of the request's own.
Task<Checked<Received>> receive_body(Call& call, ByteSink sink, uint64_t bytes_max,
                                     std::optional<ChecksumKind> wanted = {});
Task<Checked<Bytes>> receive_text(Call& call, uint64_t bytes_max);
Task<Checked<XmlElement>> receive_document(Call& call, std::string_view root);

/// The kind that a header such as x-amz-checksum-algorithm names; none if it is empty.
Checked<std::optional<ChecksumKind>> parse_checksum_kind(std::string_view name);
std::unexpected<Fault> bad_digest(std::string_view name);

/// An object as it was at one moment.
struct OpenObject {
  Names::Entry entry{};
  std::string etag{};
  ObjectAnswer version{};  // its number, in a flat bucket
  Names::Attributes attributes{};
  std::unique_ptr<ClusterReader> reader{};
  std::unique_ptr<MemoryShare::Hold> held{};  // the latest bytes that were read

  Digests digests() const;
  /// It refers to the object.
  ByteSource source_of(Files::Range range) const;
};
struct Opening {
  VersionId version{};
  bool with_content = false;
  std::optional<HttpRange> range{};  // what the reader is to know; none: all
};
/// With the user's rights, whatever the policy says: see open_to_read() in access.h.
Task<Checked<OpenObject>> open_object(Call& call, FileUser user, const Bucket& bucket, std::string_view key,
                                      Opening opening = {});
/// The version that the request names, without its content.
Task<Checked<OpenObject>> open_named(Call& call);

struct CopySource {
  OpenObject object{};
  bool is_in_directory = false;
  bool has_same_coding = false;  // its bucket and that of the copy
  bool has_same_key = false;     // and bucket
  bool names_version = false;
};
/// The object that x-amz-copy-source names, if it meets the request's conditions.
Task<Checked<CopySource>> open_copy_source(Call& call, std::optional<HttpRange> range);

}  // namespace asterism::s3
