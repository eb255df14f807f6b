// A file of Protocol Buffers with the files that it imports, as a schema registry has them. Pure.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace google::protobuf {
class DescriptorPool;
class FileDescriptor;
}  // namespace google::protobuf

namespace asterism {

/// Any thread may read a schema.
class ProtobufSchema {
 public:
  /// The deepest nesting of messages, and of the values of options.
  static constexpr size_t depth_max = 32;
  static constexpr size_t full_name_bytes_max = 512, ranges_max = 1000;

  /// Each text is a .proto file or a FileDescriptorProto in base64, and precedes the texts that import it by its name.
  /// The last text is the schema itself, and needs no name. Google's well-known types and Confluent's need no text. The
  /// input may be untrusted. Errors: invalid_argument.
  static Result<ProtobufSchema> parse(std::span<const std::string> texts, std::span<const std::string> names);
  /// Whether the text looks like a FileDescriptorProto in base64, and not like a .proto file.
  static bool is_serialized(std::string_view text);

  const google::protobuf::FileDescriptor& file() const { return *file_; }
  /// Returns the schema as a .proto file without comments, whichever form it was parsed from.
  std::string text() const;
  /// Returns the schema as a FileDescriptorProto in base64.
  std::string serialized() const;

 private:
  std::shared_ptr<google::protobuf::DescriptorPool> pool_;
  const google::protobuf::FileDescriptor* file_ = nullptr;
};

}  // namespace asterism
