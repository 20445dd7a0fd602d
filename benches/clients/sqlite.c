// Commits records to SQLite as durably as an outbox does. The arguments are FILE COUNT GROUP VALUES, and it prints the seconds.

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { VALUE_LEN = 100, WARM_UP = 50000 };

static sqlite3 *db;
static char values[1 << 20];
static size_t values_len;

static void expect(int result, int expected) {
    if (result == expected) return;
    fprintf(stderr, "sqlite: %s\n", sqlite3_errmsg(db));
    exit(1);
}

static void execute(const char *sql) { expect(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK); }

static sqlite3_stmt *prepare(const char *sql) {
    sqlite3_stmt *statement;
    expect(sqlite3_prepare_v2(db, sql, -1, &statement, NULL), SQLITE_OK);
    return statement;
}

static void step(sqlite3_stmt *statement) {
    expect(sqlite3_step(statement), SQLITE_DONE);
    expect(sqlite3_reset(statement), SQLITE_OK);
}

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

// Returns the seconds that it takes to insert `count` records, with one transaction per group.
static double append(size_t count, size_t group) {
    sqlite3_stmt *begin = prepare("BEGIN"), *commit = prepare("COMMIT"), *insert = prepare("INSERT INTO queue (value) VALUES (?)");
    double start = now();
    for (size_t number = 0; number < count;) {
        step(begin);
        do {
            expect(sqlite3_bind_blob(insert, 1, values + number * VALUE_LEN % values_len, VALUE_LEN, SQLITE_STATIC), SQLITE_OK);
            step(insert);
        } while (++number % group != 0 && number < count);
        step(commit);
    }
    double seconds = now() - start;
    sqlite3_finalize(begin);
    sqlite3_finalize(commit);
    sqlite3_finalize(insert);
    return seconds;
}

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "--version") == 0) return puts(sqlite3_libversion()) < 0;
    FILE *file = argc == 5 ? fopen(argv[4], "rb") : NULL;
    if (!file || (values_len = fread(values, 1, sizeof values, file)) == 0 || atol(argv[3]) < 1) {
        fputs("usage: sqlite FILE COUNT GROUP VALUES\n", stderr);
        return 2;
    }
    size_t count = atol(argv[2]), group = atol(argv[3]);
    expect(sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0), SQLITE_OK);
    expect(sqlite3_open_v2(argv[1], &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX, NULL), SQLITE_OK);
    execute("PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = OFF;"
            "CREATE TABLE queue (id INTEGER PRIMARY KEY, value BLOB)");
    // Like the others, it then overwrites files that have their full size.
    append(count + WARM_UP, 10000);
    execute("DELETE FROM queue; PRAGMA wal_checkpoint(RESTART)");
    printf("%f\n", append(count, group));
    expect(sqlite3_close(db), SQLITE_OK);
}
