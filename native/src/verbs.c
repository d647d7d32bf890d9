/* Protection domains, completion channels and queues, memory regions. */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "disni.h"

DISNI(jlong, allocPd)(JNIEnv *env, jobject self, jlong context_handle) {
    (void)self;
    const char *call = "ibv_alloc_pd";
    struct context *context = use(env, context_handle, CONTEXT, call);
    if (!context) {
        return 0;
    }
    struct ibv_pd *domain = api.ibv_alloc_pd(context->verbs);
    jlong handle = domain ? handle_add(DOMAIN, domain) : 0;
    if (!handle) {
        throw_errno(env, call, error_of(-1), NULL);
        if (domain) {
            api.ibv_dealloc_pd(domain);
        }
    }
    done(context_handle);
    return handle;
}

/* What could not be destroyed stays, handle and all. */
static jint ended(JNIEnv *env, jlong handle, int error, const char *call, const char *in_use) {
    if (error) {
        handle_restore(handle);
        throw_errno(env, call, error, error == EBUSY ? in_use : NULL);
        return -1;
    }
    handle_drop(handle);
    return 0;
}

DISNI(jint, deallocPd)(JNIEnv *env, jobject self, jlong handle) {
    (void)self;
    const char *call = "ibv_dealloc_pd";
    struct ibv_pd *domain = take(env, handle, DOMAIN, call);
    if (!domain) {
        return -1;
    }
    int error = error_of(api.ibv_dealloc_pd(domain));
    return ended(env, handle, error, call, "memory or queue pairs still belong to it");
}

DISNI(jint, getPdHandle)(JNIEnv *env, jobject self, jlong handle) {
    (void)self;
    struct ibv_pd *domain = use(env, handle, DOMAIN, "ibv_pd.handle");
    if (!domain) {
        return -1;
    }
    jint number = (jint)domain->handle;
    done(handle);
    return number;
}

static void destroy_completion_channel(void *object) { api.ibv_destroy_comp_channel(object); }

DISNI(jlong, createCompChannel)(JNIEnv *env, jobject self, jlong context_handle) {
    (void)self;
    const char *call = "ibv_create_comp_channel";
    struct context *context = use(env, context_handle, CONTEXT, call);
    if (!context) {
        return 0;
    }
    jlong handle = 0;
    struct ibv_comp_channel *channel = api.ibv_create_comp_channel(context->verbs);
    if (!channel) {
        throw_errno(env, call, error_of(-1), NULL);
    } else {
        struct owner *owner = owner_new(channel, destroy_completion_channel);
        if (owner && set_nonblocking(channel->fd)) {
            handle = handle_add(COMPLETION_CHANNEL, owner);
        }
        if (!handle) {
            throw_errno(env, call, error_of(-1), NULL);
            api.ibv_destroy_comp_channel(channel);
            free(owner);
        }
    }
    done(context_handle);
    return handle;
}

DISNI(jint, destroyCompChannel)(JNIEnv *env, jobject self, jlong handle) {
    (void)self;
    struct owner *channel = take(env, handle, COMPLETION_CHANNEL, "ibv_destroy_comp_channel");
    if (!channel) {
        return -1;
    }
    handle_drop(handle);
    owner_close(channel);
    return 0;
}

/* DiSNI's endpoints always ask for vector 0, which would leave all interrupts to one processor. */
static int spread(const struct ibv_context *verbs, int vector) {
    static atomic_uint next;
    int vectors = verbs->num_comp_vectors;
    return vector == 0 && vectors > 1 ? (int)(atomic_fetch_add(&next, 1) % (unsigned)vectors) : vector;
}

static jlong create_queue(JNIEnv *env, struct context *context, struct owner *channel, jint entries, jint vector) {
    const char *call = "ibv_create_cq";
    struct completion_queue *made = calloc(1, sizeof *made);
    if (!made) {
        throw_errno(env, call, ENOMEM, NULL);
        return 0;
    }
    made->channel = channel;
    made->queue = api.ibv_create_cq(context->verbs, entries, NULL, channel->object, spread(context->verbs, vector));
    jlong handle = made->queue ? handle_add(COMPLETION_QUEUE, made) : 0;
    if (handle) {
        owner_enter(channel);
        return handle;
    }
    char more[64];
    snprintf(more, sizeof more, "completion queue of %d entries", (int)entries);
    throw_errno(env, call, error_of(-1), more);
    if (made->queue) {
        api.ibv_destroy_cq(made->queue);
    }
    free(made);
    return 0;
}

DISNI(jlong, createCQ)
(JNIEnv *env, jobject self, jlong context_handle, jlong channel_handle, jint entries, jint vector) {
    (void)self;
    const char *call = "ibv_create_cq";
    struct context *context = use(env, context_handle, CONTEXT, call);
    struct owner *channel = context ? use(env, channel_handle, COMPLETION_CHANNEL, call) : NULL;
    jlong handle = 0;
    if (channel) {
        handle = create_queue(env, context, channel, entries, vector);
        done(channel_handle);
    }
    if (context) {
        done(context_handle);
    }
    return handle;
}

DISNI(jint, destroyCQ)(JNIEnv *env, jobject self, jlong handle) {
    (void)self;
    const char *call = "ibv_destroy_cq";
    struct completion_queue *queue = take(env, handle, COMPLETION_QUEUE, call);
    if (!queue) {
        return -1;
    }
    int error = error_of(api.ibv_destroy_cq(queue->queue));
    if (!error) {
        owner_leave(queue->channel);
        free(queue);
    }
    return ended(env, handle, error, call, "queue pairs still use it");
}

/* The limit that stands behind most refusals, as it is now. */
static void say_memlock(char *out, size_t size, jint length) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_MEMLOCK, &limit) != 0) {
        limit.rlim_cur = 0;
    }
    if (limit.rlim_cur == RLIM_INFINITY) {
        snprintf(out, size, "%d bytes; locked memory is unlimited (ulimit -l)", (int)length);
    } else {
        snprintf(out, size, "%d bytes; locked memory is limited to %llu bytes: raise ulimit -l", (int)length,
            (unsigned long long)limit.rlim_cur);
    }
}

/* What a registration fills. */
struct keys {
    jint local, remote, number;
};

/* IBV_ACCESS_RELAXED_ORDERING, which old headers lack, and old libraries would hand to a kernel that refuses it. */
#define RELAXED_ORDERING (1 << 20)

static struct ibv_mr *new_region(struct ibv_pd *domain, void *address, size_t length, uint64_t device_address, int access) {
    if ((access & RELAXED_ORDERING) && api.ibv_reg_mr_iova2) {
        return api.ibv_reg_mr_iova2(domain, address, length, device_address, (unsigned)access);
    }
    access &= ~RELAXED_ORDERING;
    return device_address == (uintptr_t)address ? api.ibv_reg_mr(domain, address, length, access)
                                                : api.ibv_reg_mr_iova(domain, address, length, device_address, access);
}

/* The device finds the memory at device_address. 0 with an exception pending. */
static jlong register_memory(JNIEnv *env, jlong domain_handle, jlong address, jint length, jint access,
    jlong device_address, struct keys *out, const char *call) {
    struct ibv_pd *domain = use(env, domain_handle, DOMAIN, call);
    if (!domain) {
        return 0;
    }
    jlong handle = 0;
    /* With on-demand paging a length of -1 would mean the whole address space. */
    if (address == 0 || length <= 0) {
        throw_errno(env, call, EINVAL, "address 0 or length below 1");
    } else if (!out) {
        throw_errno(env, call, EFAULT, NULL);
    } else if (device_address != address && !api.ibv_reg_mr_iova) {
        throw_errno(env, call, ENOSYS, "libibverbs.so.1 is too old for an address of its own");
    } else {
        errno = 0;
        struct ibv_mr *memory = new_region(domain, pointer(address), (size_t)length, (uint64_t)device_address, access);
        int error = memory ? 0 : error_of(-1);
        handle = memory ? handle_add(MEMORY, memory) : 0;
        if (handle) {
            *out = (struct keys){(jint)memory->lkey, (jint)memory->rkey, (jint)memory->handle};
        } else if (memory) {
            api.ibv_dereg_mr(memory);
            throw_errno(env, call, ENOMEM, NULL);
        } else {
            char more[128];
            say_memlock(more, sizeof more, length);
            throw_errno(env, call, error, error == ENOMEM || error == EAGAIN || error == EPERM ? more : NULL);
        }
    }
    done(domain_handle);
    return handle;
}

DISNI(jlong, regMr)
(JNIEnv *env, jobject self, jlong domain_handle, jlong address, jint length, jint access, jlong local_key_out,
    jlong remote_key_out, jlong number_out) {
    (void)self;
    struct keys keys;
    bool room = local_key_out && remote_key_out && number_out;
    jlong handle = register_memory(env, domain_handle, address, length, access, address, room ? &keys : NULL, "ibv_reg_mr");
    if (handle) {
        memcpy(pointer(local_key_out), &keys.local, sizeof keys.local);
        memcpy(pointer(remote_key_out), &keys.remote, sizeof keys.remote);
        memcpy(pointer(number_out), &keys.number, sizeof keys.number);
    }
    return handle;
}

OURS(jlong, registerMemory)
(JNIEnv *env, jclass self, jlong domain_handle, jlong address, jint length, jint access, jlong device_address, jlong out) {
    (void)self;
    struct keys keys;
    jlong handle =
        register_memory(env, domain_handle, address, length, access, device_address, out ? &keys : NULL, "ibv_reg_mr_iova");
    if (handle) {
        memcpy(pointer(out), &keys, sizeof keys);
    }
    return handle;
}

/* Soft-iWARP, which has no driver in sysfs (siw_main.c), and VMware's device, by the vendor of its PCI function. */
#define SIW_VENDOR 0x626d74
#define VMWARE_VENDOR "0x15ad"

/* Compares text: with the headers of glibc 2.38, fscanf and strtoul need that version at run time. */
static bool is_vmware(const struct ibv_device *device) {
    char path[IBV_SYSFS_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/device/vendor", device->ibdev_path);
    char vendor[sizeof VMWARE_VENDOR];
    bool found = false;
    FILE *file = fopen(path, "re");
    if (file) {
        found = fgets(vendor, sizeof vendor, file) && strcmp(vendor, VMWARE_VENDOR) == 0;
        fclose(file);
    }
    return found;
}

/* Two drivers take the address that they are given, say nothing, and use the process's own. */
OURS(jboolean, takesAddresses)(JNIEnv *env, jclass self, jlong context_handle) {
    (void)self;
    struct context *context = use(env, context_handle, CONTEXT, "ibv_reg_mr_iova");
    if (!context) {
        return JNI_FALSE;
    }
    bool takes = api.ibv_reg_mr_iova && context->limits.vendor_id != SIW_VENDOR
        && !is_vmware(context->verbs->device);
    done(context_handle);
    return takes ? JNI_TRUE : JNI_FALSE;
}

DISNI(void, deregMr)(JNIEnv *env, jobject self, jlong handle) {
    (void)self;
    const char *call = "ibv_dereg_mr";
    struct ibv_mr *memory = take(env, handle, MEMORY, call);
    if (memory) {
        ended(env, handle, error_of(api.ibv_dereg_mr(memory)), call, "memory windows are bound to it");
    }
}

static jint advise(JNIEnv *env, jlong handle, jlong address, jint length, enum ibv_advise_mr_advice advice) {
    const char *call = "ibv_advise_mr";
    struct ibv_mr *memory = use(env, handle, MEMORY, call);
    if (!memory) {
        return -1;
    }
    struct ibv_sge piece = {.addr = (uint64_t)address, .length = (uint32_t)length, .lkey = memory->lkey};
    struct verbs_context *extended = verbs_get_ctx_op(memory->context, advise_mr);
    int error = EOPNOTSUPP;
    if (length < 0) {
        error = EINVAL;
    } else if (extended) {
        error = error_of(extended->advise_mr(memory->pd, advice, 0, &piece, 1));
    }
    if (error) {
        throw_errno(env, call, error, NULL);
    }
    done(handle);
    return error ? -1 : 0;
}

DISNI(jint, expPrefetchMr)(JNIEnv *env, jobject self, jlong handle, jlong address, jint length) {
    (void)self;
    return advise(env, handle, address, length, IBV_ADVISE_MR_ADVICE_PREFETCH_WRITE);
}

OURS(void, prefetch)(JNIEnv *env, jclass self, jlong handle, jlong address, jint length, jboolean write) {
    (void)self;
    advise(env, handle, address, length, write ? IBV_ADVISE_MR_ADVICE_PREFETCH_WRITE : IBV_ADVISE_MR_ADVICE_PREFETCH);
}
