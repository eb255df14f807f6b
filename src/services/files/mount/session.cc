#include "services/files/mount/session.h"

#define FUSE_USE_VERSION 314
#include <fuse3/fuse_lowlevel.h>
#include <unistd.h>

#include <cstring>
#include <mutex>
#include <thread>

#include "engine/runtime/real/system_file.h"

namespace asterism {

namespace {

Requests& requests(fuse_req_t request) { return *static_cast<Requests*>(fuse_req_userdata(request)); }

/// The operation of libfuse that starts the one of Requests with what `convert` makes of its arguments.
template <auto operation, class... Arguments>
void start(fuse_req_t request, Arguments... arguments) {
  Requests& to = requests(request);
  to.start(request, (to.*operation)(request, std::move(arguments)...));
}

Requests::Listing* listing_of(const fuse_file_info& directory) {
  return reinterpret_cast<Requests::Listing*>(directory.fh);  // NOLINT(performance-no-int-to-ptr): libfuse has it so
}

void set_up(void*, fuse_conn_info* connection) {
  // A file is cut by a request of its own, and the kernel takes rights away that a write has to take away.
  connection->want &= ~(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_HANDLE_KILLPRIV | FUSE_CAP_SPLICE_READ);
}

fuse_lowlevel_ops make_operations() {
  fuse_lowlevel_ops on = {};
  on.init = set_up;
  // Names.
  on.lookup = [](auto request, auto directory, auto name) {
    start<&Requests::lookup>(request, directory, std::string(name));
  };
  on.getattr = [](auto request, auto id, auto) { start<&Requests::get_attributes>(request, id); };
  on.setattr = [](auto request, auto id, auto* wanted, auto which, auto) {
    start<&Requests::set_attributes>(request, id, *wanted, which);
  };
  on.readlink = [](auto request, auto id) { start<&Requests::read_link>(request, id); };
  const auto make = [](fuse_req_t request, uint64_t directory, const char* name, unsigned mode, uint64_t device = 0,
                       const char* target = "", const fuse_file_info* open = nullptr) {
    start<&Requests::make>(request, directory, std::string(name), mode, device, std::string(target),
                           open != nullptr ? std::optional(*open) : std::nullopt);
  };
  static const auto made = make;
  on.mknod = [](auto request, auto directory, auto name, auto mode, auto device) {
    made(request, directory, name, mode, device);
  };
  on.mkdir = [](auto request, auto directory, auto name, auto mode) { made(request, directory, name, mode | S_IFDIR); };
  on.symlink = [](auto request, auto target, auto directory, auto name) {
    made(request, directory, name, 0777 | S_IFLNK, 0, target);
  };
  on.create = [](auto request, auto directory, auto name, auto mode, auto* open) {
    made(request, directory, name, mode, 0, "", open);
  };
  on.link = [](auto request, auto id, auto directory, auto name) {
    start<&Requests::link>(request, id, directory, std::string(name));
  };
  on.unlink = [](auto request, auto directory, auto name) {
    start<&Requests::remove>(request, directory, std::string(name), false);
  };
  on.rmdir = [](auto request, auto directory, auto name) {
    start<&Requests::remove>(request, directory, std::string(name), true);
  };
  on.rename = [](auto request, auto from, auto name, auto to, auto new_name, auto flags) {
    start<&Requests::rename>(request, from, std::string(name), to, std::string(new_name), flags);
  };
  return on;
}

void add_contents(fuse_lowlevel_ops& on) {
  on.open = [](auto request, auto id, auto* open) { start<&Requests::open>(request, id, *open); };
  on.read = [](auto request, auto id, auto size, auto offset, auto) {
    start<&Requests::read>(request, id, static_cast<uint64_t>(offset), size);
  };
  on.write = [](auto request, auto id, auto bytes, auto size, auto offset, auto* open) {
    const bool append = (open->flags & O_APPEND) != 0 && open->writepage == 0;
    start<&Requests::write>(request, id, static_cast<uint64_t>(offset), Bytes(bytes, size), append);
  };
  on.flush = [](auto request, auto id, auto) { start<&Requests::flush>(request, id); };
  on.fsync = [](auto request, auto id, auto, auto) { start<&Requests::flush>(request, id); };
  on.release = [](auto request, auto id, auto) { start<&Requests::close>(request, id); };
  on.opendir = [](auto request, auto, auto* open) {
    open->fh = reinterpret_cast<uint64_t>(new Requests::Listing());
    fuse_reply_open(request, open);
  };
  on.readdir = [](auto request, auto id, auto size, auto offset, auto* open) {
    start<&Requests::list>(request, id, listing_of(*open), static_cast<uint64_t>(offset), size);
  };
  on.releasedir = [](auto request, auto, auto* open) {
    delete listing_of(*open);
    fuse_reply_err(request, 0);
  };
  on.fsyncdir = [](auto request, auto, auto, auto) {
    fuse_reply_err(request, 0);
  };  // it is durable when it is answered
  on.statfs = [](auto request, auto) { start<&Requests::get_space>(request); };
  on.getxattr = [](auto request, auto id, auto name, auto size) {
    start<&Requests::get_attribute>(request, id, std::string(name), size);
  };
  on.listxattr = [](auto request, auto id, auto size) { start<&Requests::list_attributes>(request, id, size); };
  on.setxattr = [](auto request, auto id, auto name, auto value, auto size, auto flags) {
    start<&Requests::set_attribute>(request, id, std::string(name), Bytes(value, size), flags);
  };
  on.removexattr = [](auto request, auto id, auto name) {
    start<&Requests::remove_attribute>(request, id, std::string(name));
  };
}

class Session final : public MountSession {
 public:
  explicit Session(fuse_session* session) : session_(session) {}
  ~Session() override {
    device_ = Descriptor();
    fuse_session_exit(session_);
    fuse_session_unmount(session_);
    // Its thread may wait for the kernel until this process ends, where a program has a file open.
    const std::scoped_lock lock(reader_->mutex);
    reader_->core = nullptr;
  }

  /// Requests come from a thread of their own, and are answered in the core's.
  void read(RealCore& core, std::function<void()> ended) {
    reader_->core = &core;
    std::thread([session = session_, reader = reader_, ended = std::move(ended)] {
      const auto tell = [&](std::move_only_function<void()> what) {
        const std::scoped_lock lock(reader->mutex);
        if (reader->core != nullptr) reader->core->wake_with(std::move(what));
      };
      fuse_buf received = {};
      while (fuse_session_exited(session) == 0) {
        const int size = fuse_session_receive_buf(session, &received);
        if (size == -EINTR) continue;
        if (size <= 0) break;
        tell([session, bytes = Bytes(static_cast<const char*>(received.mem), static_cast<size_t>(size))]() mutable {
          fuse_buf request = {};
          request.size = bytes.size();
          request.mem = bytes.data();
          fuse_session_process_buf(session, &request);
        });
      }
      std::free(received.mem);
      tell([ended] { ended(); });
    }).detach();
  }

 private:
  struct Reader {
    std::mutex mutex;
    RealCore* core = nullptr;  // null once requests are no longer taken
  };
  fuse_session* session_;
  /// When this process is killed, fusermount3 sees its socket close, and unmounts only if the device is closed by then.
  Descriptor device_ = duplicate_high(fuse_session_fd(session_));
  std::shared_ptr<Reader> reader_ = std::make_shared<Reader>();
};

}  // namespace

Result<std::unique_ptr<MountSession>> MountSession::begin(RealCore& core, Requests& requests, const std::string& folder,
                                                          std::function<void()> ended) {
  static const fuse_lowlevel_ops operations = [] {
    fuse_lowlevel_ops on = make_operations();
    add_contents(on);
    return on;
  }();
  std::string options = "default_permissions,auto_unmount,fsname=asterism,subtype=asterism";
  if (::geteuid() == 0) options += ",allow_other";
  fuse_args arguments = FUSE_ARGS_INIT(0, nullptr);
  for (const std::string& each : {std::string("asterism"), std::string("-o"), options})
    fuse_opt_add_arg(&arguments, each.c_str());
  fuse_session* session = fuse_session_new(&arguments, &operations, sizeof(operations), &requests);
  fuse_opt_free_args(&arguments);
  if (session == nullptr) return fail(ErrorCode::io, "libfuse refuses its options");
  if (fuse_session_mount(session, folder.c_str()) != 0) {
    fuse_session_destroy(session);
    return fail(ErrorCode::io, "{} cannot be mounted: it needs /dev/fuse and the package fuse3", folder);
  }
  auto begun = std::make_unique<Session>(session);
  begun->read(core, std::move(ended));
  return begun;
}

}  // namespace asterism
