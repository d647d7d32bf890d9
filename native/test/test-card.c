/* What matters only on a card: arming, vectors, traffic classes, inline bytes, ordering and paging. */
#include <dlfcn.h>

#include "fake.h"
#include "jvm.h"
#include "session.h"

static void complete_one(const struct session *session) {
    struct ibv_send_wr request = {.opcode = IBV_WR_SEND};
    DISNI(postSend, session->client.queue_pair, at(&request));
}

static void a_wait_that_takes_an_old_event_sleeps_armed(const struct session *session) {
    struct ibv_wc done[FAKE_QUEUE];
    DISNI(reqNotifyCQ, session->client.queue, 0);
    complete_one(session);
    CHECK(OURS(poll, session->client.queue, at(done), FAKE_QUEUE) > 0); /* its event stays in the channel */
    CHECK(OURS(await, session->client.queue, 0, at(done), FAKE_QUEUE) == 0);
    complete_one(session);
    CHECK(DISNI(getCqEvent, session->client.channel, 0) == 0);
}

static void queues_take_the_vectors_in_turn(const struct session *session) {
    void *library = dlopen("libibverbs.so.1", RTLD_NOW);
    struct ibv_context *(*device)(void);
    *(void **)&device = dlsym(library, "fake_device");
    device()->num_comp_vectors = 3;
    int used = 0;
    for (int i = 0; i < 4; i++) {
        jlong queue = DISNI(createCQ, session->context, session->client.channel, 4, 0);
        DISNI(destroyCQ, queue);
        used |= 1 << fake_last_vector;
    }
    CHECK(used == 7);
    device()->num_comp_vectors = 1;
    dlclose(library);
}

static void the_device_hears_of_ordering_and_of_pages(const struct session *session) {
    jint keys[3];
    int access = IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_RELAXED_ORDERING;
    jlong bytes = at(session->bytes);
    jlong memory = OURS(registerMemory, session->client.domain, bytes, 8, access, bytes, at(keys));
    CHECK(fake_last_access == access);
    OURS(prefetch, memory, bytes, 8, JNI_FALSE);
    CHECK(fake_last_advice == IBV_ADVISE_MR_ADVICE_PREFETCH);
    OURS(prefetch, memory, bytes, 8, JNI_TRUE);
    CHECK(fake_last_advice == IBV_ADVISE_MR_ADVICE_PREFETCH_WRITE);
    DISNI(deregMr, memory);
}

void test_card(void) {
    CHECK(fake_traffic_class == -1);
    OURS(setTrafficClass, 106);
    fake_tells_inline = true;
    struct session session;
    CHECK(session_open(&session));
    fake_tells_inline = false;
    OURS(setTrafficClass, -1);
    CHECK(fake_traffic_class == 106);
    CHECK(OURS(inlineBytes, session.client.queue_pair) == 96);
    a_wait_that_takes_an_old_event_sleeps_armed(&session);
    queues_take_the_vectors_in_turn(&session);
    the_device_hears_of_ordering_and_of_pages(&session);
    nothing_thrown("a card");
    session_close(&session);
    CHECK(alive() == 0);
}
