# libdisni.so: DiSNI's native functions and ours (io.regionfs.net.verbs.disni.NativeVerbs). See README.md.
#   make [BUILD=DIR]   the library; its default place is ../target/native
#   make bench         rdma-bench, what the data path is measured against, beside it
CC ?= cc
# Relative: make cannot handle blanks, which the path of the checkout may have.
here := $(dir $(lastword $(MAKEFILE_LIST)))
BUILD ?= $(here)../target/native
JAVA_HOME ?= $(shell readlink -f "$$(command -v javac)" | sed 's|/bin/javac$$||')

override CPPFLAGS += -I$(here)src -I$(JAVA_HOME)/include -I$(JAVA_HOME)/include/linux -D_GNU_SOURCE
override CFLAGS += -std=c17 -Wall -Wextra -Werror -fPIC -fvisibility=hidden
OPTIMIZE ?= -O2 -g -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong
LINK := -shared -pthread -Wl,-z,relro,-z,now,-z,noexecstack -Wl,--no-undefined -Wl,-soname,libdisni.so

sources := $(wildcard $(here)src/*.c)
objects := $(patsubst $(here)src/%.c,$(BUILD)/objects/%.o,$(sources))

.PHONY: all bench clean
all: $(BUILD)/libdisni.so

$(BUILD)/libdisni.so: $(objects) $(BUILD)/objects/dl-stub
	$(CC) $(CFLAGS) $(OPTIMIZE) $(LDFLAGS) $^ $(LINK) -o $@.tmp
	mv -f $@.tmp $@

$(BUILD)/objects/dl-stub: $(here)stubs/dl.c
	@mkdir -p $(@D)
	$(CC) -shared -fPIC -nostdlib -Wl,-soname,libdl.so.2 $< -o $@

$(BUILD)/objects/%.o: $(here)src/%.c $(here)src/disni.h $(here)Makefile
	@mkdir -p $(@D)
	$(CC) $(CPPFLAGS) $(CFLAGS) $(OPTIMIZE) -c $< -o $@

# An ordinary program: linked with libibverbs and librdmacm, without a JDK.
bench: $(BUILD)/rdma-bench

$(BUILD)/rdma-bench: $(here)bench/rdma-bench.c $(here)Makefile
	@mkdir -p $(@D)
	$(CC) -std=c17 -Wall -Wextra -Werror $(OPTIMIZE) $< -libverbs -lrdmacm -o $@

clean:
	rm -rf $(BUILD)/objects $(BUILD)/libdisni.so $(BUILD)/rdma-bench

# Tests without a device and without a JVM: the library's sources are linked with a test program, and
# load a fake libibverbs and librdmacm, which it controls.
TESTS := $(BUILD)/native-test
test_sources := $(wildcard $(here)test/main.c $(here)test/jvm.c $(here)test/session.c $(here)test/test-*.c)
SANITIZE := -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer

.PHONY: test asan tsan valgrind
test: $(TESTS)/plain/done
asan: $(TESTS)/asan/done
tsan: $(TESTS)/tsan/done
valgrind: $(TESTS)/valgrind/done

$(TESTS)/plain/%: flags := -O1 -g
$(TESTS)/asan/%: flags := -O1 -g $(SANITIZE)
$(TESTS)/tsan/%: flags := -O1 -g -fsanitize=thread
$(TESTS)/valgrind/%: flags := -O1 -g
$(TESTS)/plain/done: runner :=
$(TESTS)/asan/done: runner := env ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=1
$(TESTS)/tsan/done: runner :=
$(TESTS)/valgrind/done: runner := valgrind -q --error-exitcode=9 --leak-check=full --errors-for-leak-kinds=definite,indirect --fair-sched=yes
$(TESTS)/plain/done: errors := 133
$(TESTS)/asan/done: errors := 40
$(TESTS)/tsan/done: errors := 4
$(TESTS)/valgrind/done: errors := 4

# One program, and folders of libraries: a whole pair; a pair whose first or second is no library; an old one; one that
# lacks only what can be done without.
$(TESTS)/%/done: $(sources) $(test_sources) $(wildcard $(here)test/*.[ch]) $(here)src/disni.h $(here)Makefile
	@rm -rf $(@D) && mkdir -p $(@D)/whole $(@D)/no-verbs $(@D)/no-cm $(@D)/old $(@D)/modest
	$(CC) $(CPPFLAGS) $(CFLAGS) -fvisibility=default $(flags) $(sources) $(test_sources) -rdynamic -pthread -ldl -o $(@D)/test
	$(CC) $(CPPFLAGS) $(CFLAGS) -fvisibility=default $(flags) -shared $(here)test/fake-verbs.c $(here)test/fake-device.c -Wl,-soname,libibverbs.so.1 -o $(@D)/whole/libibverbs.so.1
	$(CC) $(CPPFLAGS) $(CFLAGS) -fvisibility=default $(flags) -shared $(here)test/fake-verbs.c $(here)test/fake-device.c -DWITHOUT_MODIFY_QP -Wl,-soname,libibverbs.so.1 -o $(@D)/old/libibverbs.so.1
	$(CC) $(CPPFLAGS) $(CFLAGS) -fvisibility=default $(flags) -shared $(here)test/fake-cm.c -L$(@D)/whole -l:libibverbs.so.1 -o $(@D)/whole/librdmacm.so.1
	$(CC) $(CPPFLAGS) $(CFLAGS) -fvisibility=default $(flags) -shared $(here)test/fake-verbs.c $(here)test/fake-device.c -DWITHOUT_IOVA -Wl,-soname,libibverbs.so.1 -o $(@D)/modest/libibverbs.so.1
	cp $(@D)/whole/librdmacm.so.1 $(@D)/old
	cp $(@D)/whole/librdmacm.so.1 $(@D)/modest
	cp $(@D)/whole/librdmacm.so.1 $(@D)/no-verbs && echo >$(@D)/no-verbs/libibverbs.so.1
	cp $(@D)/whole/libibverbs.so.1 $(@D)/no-cm && echo >$(@D)/no-cm/librdmacm.so.1
	LD_LIBRARY_PATH=$(@D)/no-verbs $(runner) $(@D)/test missing libibverbs.so.1 libibverbs1
	LD_LIBRARY_PATH=$(@D)/no-cm $(runner) $(@D)/test missing librdmacm.so.1 librdmacm1
	LD_LIBRARY_PATH=$(@D)/old $(runner) $(@D)/test old ibv_modify_qp
	LD_LIBRARY_PATH=$(@D)/modest $(runner) $(@D)/test modest
	LD_LIBRARY_PATH=$(@D)/whole $(runner) $(@D)/test $(errors)
	touch $@
