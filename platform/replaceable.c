#include "platform/replaceable.h"

#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { LINKS_MAX = 40, OVERFLOW_UID = 65534, ENTRY_BYTES = 2048 };

/* The initial user namespace maps all 2^32 - 1 ids. */
static bool has_unmapped_users(void)
{
    char map[64] = "";
    const int fd = open("/proc/self/uid_map", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const ssize_t n = read(fd, map, sizeof(map) - 1);
    close(fd);
    return n > 0 && !strstr(map, "4294967295");
}

/* In a user namespace, root's directories can appear under the overflow uid. */
static bool is_trusted_user(uid_t uid)
{
    const char *sudo = geteuid() == 0 ? secure_getenv("SUDO_UID") : NULL;
    return uid == 0 || uid == geteuid() || (sudo && uid == strtoul(sudo, NULL, 10)) ||
           (uid == OVERFLOW_UID && has_unmapped_users());
}

/* Accepts root's group, the private group of the file's owner or of this user, and a group without
 * a name that this process was given, such as a pod's fsGroup. */
static bool has_trusted_group(const struct stat *st)
{
    char group_text[ENTRY_BYTES], user_text[ENTRY_BYTES];
    struct group group_entry, *group;
    struct passwd user_entry, *user;
    if (st->st_gid == 0)
        return true;
    if (getgrgid_r(st->st_gid, &group_entry, group_text, sizeof(group_text), &group) != 0)
        return false;
    if (!group)
        return st->st_gid == getegid() || group_member(st->st_gid);
    for (char **member = group->gr_mem; *member; member++)
        if (strcmp(*member, group->gr_name) != 0)
            return false;
    const uid_t uid = st->st_uid ? st->st_uid : geteuid();
    return getpwuid_r(uid, &user_entry, user_text, sizeof(user_text), &user) == 0 && user &&
           strcmp(user->pw_name, group->gr_name) == 0;
}

/* Kubernetes mounts a ConfigMap read-only, but with the mode 0777. */
static bool others_can_change(const char *path, const struct stat *st)
{
    struct statvfs fs;
    if (!is_trusted_user(st->st_uid))
        return true;
    const bool mode_decides =
        S_ISREG(st->st_mode) || (S_ISDIR(st->st_mode) && !(st->st_mode & S_ISVTX));
    return mode_decides &&
           ((st->st_mode & S_IWOTH) || ((st->st_mode & S_IWGRP) && !has_trusted_group(st))) &&
           !(statvfs(path, &fs) == 0 && (fs.f_flag & ST_RDONLY));
}

/* Permissions do not show whether another user exists: a container's volume is often writable by
 * everyone. */
static bool is_declared_private(const struct stat *st)
{
    const char *name = secure_getenv("PLEIAD_TRUSTED_DIR");
    struct stat named;
    return name && stat(name, &named) == 0 && S_ISDIR(named.st_mode) &&
           named.st_dev == st->st_dev && named.st_ino == st->st_ino;
}

/* Replaces `link`, with which the absolute `path` begins, by its target. */
static bool follow_link(char path[static PATH_MAX], const char *link)
{
    char target[PATH_MAX] = "", next[PATH_MAX];
    if (readlink(link, target, sizeof(target) - 1) <= 0)
        return false;
    const int kept = *target == '/' ? 0 : (int)(strrchr(link, '/') - link) + 1;
    const int n = snprintf(next, sizeof(next), "%.*s%s%s", kept, link, target, path + strlen(link));
    if (n < 0 || n >= PATH_MAX)
        return false;
    memcpy(path, next, (size_t)n + 1);
    return true;
}

/* Resolves the absolute `path` in place, until it reaches a part that others can change.
 * realpath() would skip the directories that hold only a link. */
static bool find_exposed(char part[static PATH_MAX], char path[static PATH_MAX])
{
    struct stat st;
    for (size_t end = 1, links = 0; links <= LINKS_MAX;) {
        memcpy(part, path, end);
        part[end] = '\0';
        if (lstat(part, &st) != 0)
            return false;
        if (others_can_change(part, &st) && !is_declared_private(&st))
            return true;
        if (S_ISLNK(st.st_mode) && follow_link(path, part)) {
            links++;
            end = 1;
        }
        end += strspn(path + end, "/");
        if (!path[end])
            return false;
        end += strcspn(path + end, "/");
    }
    return false;
}

bool pl_path_is_replaceable(char out_cause[static PL_REPLACEABLE_SIZE], const char *path)
{
    char whole[PATH_MAX], part[PATH_MAX] = "";
    if (*path != '/' && !getcwd(part, sizeof(part)))
        return false;
    const int n = snprintf(whole, sizeof(whole), "%s%s%s", part, strlen(part) > 1 ? "/" : "", path);
    if (n <= 0 || n >= PATH_MAX || !find_exposed(part, whole))
        return false;
    (void)snprintf(out_cause, PL_REPLACEABLE_SIZE,
                   "other users can replace it through %.300s, and so choose the vaults that you "
                   "trust; move it, or use chown and chmod go-w",
                   part);
    return true;
}
