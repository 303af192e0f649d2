/* The system clock follows the virtual hardware clock, which shows the host's time in UTC. That
 * corrects drift and pauses without a network protocol. */
#include "daemons/image/init.h"

#include <fcntl.h>
#include <linux/rtc.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { TOLERANCE_S = 2 };

void clock_follow_host(void)
{
    struct rtc_time r = {0};
    const int fd = open("/dev/rtc0", O_RDONLY | O_CLOEXEC);
    const bool known = ioctl(fd, RTC_RD_TIME, &r) == 0;
    close(fd);
    const time_t host = timegm(&(struct tm){.tm_year = r.tm_year,
                                            .tm_mon = r.tm_mon,
                                            .tm_mday = r.tm_mday,
                                            .tm_hour = r.tm_hour,
                                            .tm_min = r.tm_min,
                                            .tm_sec = r.tm_sec});
    const long difference = labs(host - time(NULL));
    if (known && difference > TOLERANCE_S &&
        clock_settime(CLOCK_REALTIME, &(struct timespec){.tv_sec = host}) == 0)
        pl_event(PL_LOG_INFO, "clock-set", "seconds", pl_num((uint64_t)difference), NULL);
}
