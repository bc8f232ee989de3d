/* A module with one setting, and a command that replies with it. */

static int (*get_api)(const char *, void *);
static long long answer;

static void *api(const char *name) {
    void *function = 0;
    get_api(name, &function);
    return function;
}

static long long get(const char *name, void *data) { return answer; }

static int set(const char *name, long long value, void *data, void *error) {
    answer = value;
    return 0;
}

static int ask(void *context, void **words, int count) {
    int (*reply)(void *, long long) = api("RedisModule_ReplyWithLongLong");
    return reply(context, answer);
}

int RedisModule_OnLoad(void *context) {
    get_api = *(void **) context;
    void (*name)(void *, const char *, int, int) = api("RedisModule_SetModuleAttribs");
    int (*add_setting)(void *, const char *, long long, unsigned, long long, long long, void *, void *, void *, void *) =
        api("RedisModule_RegisterNumericConfig");
    int (*load_settings)(void *) = api("RedisModule_LoadConfigs");
    int (*add_command)(void *, const char *, void *, const char *, int, int, int) = api("RedisModule_CreateCommand");
    name(context, "mine", 1, 1);
    return add_setting(context, "answer", 0, 0, 0, 100, get, set, 0, 0) || load_settings(context) ||
           add_command(context, "mine.ask", ask, "", 0, 0, 0);
}
