# The Makefile includes this. It holds the flags of the three builds, and records the profile of the release build.
#
# `make run` and `make test` share the development build in .build/debug, which optimises nothing.
# `make test-all` and `make simulate` use the optimised build in .build/optimised, which keeps all debug checks.
# `make build` makes the release build .build/release/rfmd, for production, packages and benchmarks.
.PHONY: profile

# Makes a debug build with these options. The package manager asks for incremental compilation, which Package.swift turns off,
# and no flag keeps the compiler from remarking on that for every module.
debug-build = set -o pipefail; swift build --disable-index-store $(1) 2>&1 | sed -u '/^remark: Incremental compilation/d'
optimised-build = export RFMD_OPTIMISED=1; $(call debug-build,--scratch-path .build/optimised $(1))
DEVELOPMENT := .build/debug
OPTIMISED := .build/optimised/debug

# Returns the prerequisite $(1), unless BINARY is given.
unless-binary = $(if $(filter file,$(origin BINARY)),$(1))
BINARY_TO_RUN = $(or $(call unless-binary,$(DEVELOPMENT)/rfmd),$(BINARY))

# Link-time optimisation of the release build: full, thin, or empty. See docs/development/decisions/0023.
LTO := full
# The profile for profile-guided optimisation of the release build, or empty.
PROFILE := Benchmarks/profile/rfmd.proftext

# Swift's libraries are linked statically, because a service cannot read a toolchain below /home or /root.
# The profile names a private function by its file name alone, so that it matches in any checkout.
STATIC := swift build -c release --static-swift-stdlib \
    -Xswiftc -Xllvm -Xswiftc -static-func-full-module-prefix=0 -Xcxx -mllvm -Xcxx -static-func-full-module-prefix=0
# The profile in the compiler's format. Its name changes with its contents, which forces a full rebuild.
PROFILE_DATA = "$(CURDIR)/.build/profile/$(shell sha256sum $(PROFILE) | cut -c 1-16).profdata"
BY_PROFILE = -Xswiftc -Xfrontend -Xswiftc -ir-profile-use=$(PROFILE_DATA) -Xswiftc -Xllvm -Xswiftc -no-pgo-warn-mismatch \
    -Xcxx -fprofile-use=$(PROFILE_DATA) -Xcxx -mllvm -Xcxx -no-pgo-warn-mismatch -Xcxx -Wno-backend-plugin
# Every bitcode file names the libraries that it needs, and lld would read Swift's archives again for each of them, which takes
# gigabytes. So they are named once here. The package manager names the C libraries.
SWIFT_LIBRARIES := swiftSwiftOnoneSupport swift_Concurrency swift_StringProcessing swift_RegexParser swiftSynchronization swiftGlibc
LINK_BITCODE := -Xswiftc -use-ld=lld -Xlinker --no-dependent-libraries $(SWIFT_LIBRARIES:%=-Xlinker -l%)
# With LLVM's index of names, gdb would find no line for the address of a crash.
LINK_BITCODE += -Xlinker -plugin-opt=-accel-tables=Disable
# Without -disable-incremental-llvm-codegen, the compiler would keep old object files when only the profile changed.
RELEASE = $(STATIC) $(if $(LTO),--experimental-lto-mode=$(LTO) $(LINK_BITCODE)) -Xswiftc -Xfrontend -Xswiftc -disable-incremental-llvm-codegen $(if $(PROFILE),$(BY_PROFILE))

PROFDATA := "$$(swiftc -print-target-info | sed -n 's|.*"runtimeResourcePath": "\(.*\)/lib/swift.*".*|\1|p')/bin/llvm-profdata"
profile-data = mkdir -p .build/profile && { $(PROFDATA) merge $(PROFILE) -o $(PROFILE_DATA).$$$$ && mv $(PROFILE_DATA).$$$$ $(PROFILE_DATA); } || \
    { echo "this Swift cannot read $(PROFILE): add PROFILE= to the command to build without it" >&2; exit 1; }

# Records a new PROFILE. Run it after you change or rename code on the hot path. It needs KAFKA_HOME.
# The instrumented build has no LTO, because the linker would instrument the code a second time.
COUNTED := .build/counted
profile: packages-test
	@test -n "$(KAFKA_HOME)" || { echo "profile needs a broker: set KAFKA_HOME to a Kafka distribution" >&2; exit 1; }
	@test -n "$(PROFILE)" || { echo "profile needs a file to write: leave PROFILE as it is" >&2; exit 1; }
	$(STATIC) --product rfmd --scratch-path $(COUNTED) -Xswiftc -DCOUNTED -Xswiftc -Xfrontend -Xswiftc -ir-profile-generate -Xcxx -fprofile-generate \
	    -Xswiftc -Xclang-linker -Xswiftc -fprofile-generate
	scripts/record-profile.sh $(COUNTED) $(PROFDATA) $(PROFILE)
