using System.Globalization;
using Buoy.Tls;

namespace Buoy.Balancer.Acme;

/// <summary>
/// The renewal schedule of one certificate. The CA's responses are kept in the store's notes, so that they survive a
/// reload and a failover. The count of failures is not, so that a corrected configuration is tried at once.
/// </summary>
internal sealed class ManagedCertificate(AcmeCertificate line, AcmeStore store, CertificateStore certificates)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1), Week = TimeSpan.FromDays(7);

    /// <summary>
    /// How long a completed order stays noted, because the process after a reload may have started before the
    /// certificate was stored.
    /// </summary>
    private static readonly TimeSpan CompletedOrderLife = TimeSpan.FromMinutes(10);

    private (CertificateInfo? Of, string? Id) _id;
    private DateTimeOffset _pausedUntil;
    private int _failures;

    public AcmeCertificate Line => line;

    public AcmeConfig Section { get; } = store.SectionOf(line);

    /// <summary>The state that <c>acme status</c> prints.</summary>
    public string State { get; set; } = "Scheduled";

    /// <summary>Whether <c>acme renew</c> has requested an order.</summary>
    public bool IsRequested { get; set; }

    /// <summary>The certificate that is served, or null after <c>del ssl cert</c>.</summary>
    public TlsCertificate? Served => certificates.Certificates.GetValueOrDefault(line.Name);

    /// <summary>The ARI identifier of the served certificate; null for a placeholder.</summary>
    public string? Id
    {
        get
        {
            if (_id.Of != Facts)
            {
                _id = (Facts, AcmeStore.IsIssued(Facts, line) ? RenewalInfo.IdOf(Facts) : null);
            }

            return _id.Id;
        }
    }

    /// <summary>The unfinished order for the successor of the served certificate.</summary>
    public PlacedOrder? Order
    {
        get
        {
            if (store.Note("order", line) is [var purpose, var url, .. var key] && purpose == Purpose
                && Uri.TryCreate(url, UriKind.Absolute, out var link))
            {
                return new PlacedOrder(link, string.Join('\n', key));
            }

            return null;
        }
    }

    /// <summary>The CA's last renewal information for the served certificate.</summary>
    public RenewalInfo? Renewal
    {
        get
        {
            if (store.Note("renewal", line) is [var id, var at, var poll] && id == Id)
            {
                return new RenewalInfo(Time(at), Time(poll) ?? default);
            }

            return null;
        }
    }

    /// <summary>
    /// When the renewal is due: at the time that the CA suggests, or else when a third of the lifetime is left.
    /// </summary>
    public DateTimeOffset DueAt
    {
        get
        {
            if (Renewal?.RenewAt is { } at && at < Facts.NotAfter)
            {
                return at;
            }

            return UsualDue(Facts);
        }
    }

    /// <summary>Until this time, only <c>acme renew</c> starts an order.</summary>
    public DateTimeOffset PausedUntil
    {
        get
        {
            if (store.Note("retry", line) is [var text] && Time(text) is { } time && time > _pausedUntil)
            {
                return time;
            }

            return _pausedUntil;
        }
    }

    private CertificateInfo Facts => Served!.Facts;

    /// <summary>Identifies what an order is for. An order is resumed only if this is unchanged.</summary>
    private string Purpose
    {
        get
        {
            string predecessor = AcmeStore.IsIssued(Facts, line) ? Convert.ToHexString(Facts.Sha1) : "first";
            string keyType = Section.UsesRsa ? $"RSA-{Section.Bits}" : Section.Curve;
            return $"{predecessor} {Section.Profile} {Section.ReusesKey} {keyType}";
        }
    }

    public static DateTimeOffset UsualDue(CertificateInfo facts) =>
        facts.NotAfter - ((facts.NotAfter - facts.NotBefore) / 3);

    /// <summary>
    /// The schedule of Let's Encrypt's integration guide: 1, 10 and 100 minutes, then a day. A certificate that would
    /// expire within a few such days, or has just expired, gets more attempts.
    /// </summary>
    /// <param name="left">The served certificate's remaining lifetime, or zero if none has been issued yet.</param>
    public static TimeSpan PauseAfter(int failures, TimeSpan left)
    {
        const double Day = 24 * 60;
        double longest = left == TimeSpan.Zero ? Day : Math.Clamp(Math.Abs(left.TotalMinutes) / 4, 100, Day);
        return TimeSpan.FromMinutes(failures switch { 1 => 1, 2 => 10, 3 => 100, _ => longest });
    }

    public bool IsDue(DateTimeOffset now) =>
        (DueAt <= now || !AcmeStore.Covers(Facts, line) || Order is not null) && PausedUntil <= now;

    /// <summary>
    /// Returns why the last order failed and when the next is due, or null if it did not fail or the certificate needs
    /// no successor.
    /// </summary>
    public (string Why, DateTimeOffset? Next)? RenewalError(DateTimeOffset now)
    {
        bool needsSuccessor = DueAt <= now || !AcmeStore.IsIssued(Facts, line);
        if (needsSuccessor && store.Note("failure", line) is [var purpose, var next, .. var why] && purpose == Purpose)
        {
            return (string.Join(' ', why), Time(next));
        }

        return null;
    }

    /// <summary>
    /// Whether the renewal information should be fetched. It is never fetched for an expired certificate (RFC 9773,
    /// 4.3).
    /// </summary>
    public bool NeedsRenewalInfo(DateTimeOffset now) =>
        Id is not null && Facts.NotAfter > now && !(Renewal?.NextPoll > now) && PausedUntil <= now;

    public void SetRenewal(string id, RenewalInfo info) =>
        store.SetNote("renewal", line, Week + Week, id, Text(info.RenewAt), Text(info.NextPoll));

    public void Placed(PlacedOrder order) =>
        store.SetNote("order", line, Week + Week, Purpose, order.Url.OriginalString, order.Key);

    /// <summary>
    /// Records a successful order. The pause that follows prevents a loop with a CA that always suggests an immediate
    /// renewal.
    /// </summary>
    public void Succeeded(DateTimeOffset now)
    {
        store.SetNote("order", line, CompletedOrderLife, store.Note("order", line));
        if (store.Note("retry", line).Length > 0)
        {
            store.SetNote("retry", line, Week);
        }

        State = "Scheduled";
        _failures = 0;
        _pausedUntil = now + Hour;
    }

    /// <summary>
    /// Records a failed order and returns the pause before the next: <see cref="PauseAfter"/>, or the CA's Retry-After
    /// if that is longer.
    /// </summary>
    public TimeSpan Failed(AcmeException why, DateTimeOffset now)
    {
        var pause = PauseAfter(++_failures, AcmeStore.IsIssued(Facts, line) ? Facts.NotAfter - now : TimeSpan.Zero);
        if (why.RetryAfter > TimeSpan.Zero)
        {
            var asked = Limited(why.RetryAfter.Value) + TimeSpan.FromSeconds(1);
            store.SetNote("retry", line, asked, Text(now + asked));
            if (asked > pause)
            {
                pause = asked;
            }
        }

        if (!why.IsTransient && store.Note("order", line).Length > 1)
        {
            store.SetNote("order", line, Week + Week);
        }

        State = "Failed";
        _pausedUntil = now + pause;
        store.SetNote("failure", line, Week + Week, Purpose, Text(_pausedUntil), why.Message);
        return pause;
    }

    /// <summary>
    /// Keeps the previous renewal time, and schedules the next query in an hour or after the CA's longer Retry-After.
    /// </summary>
    public void RenewalInfoFailed(string id, AcmeException why, DateTimeOffset now) => SetRenewal(
        id, new RenewalInfo(Renewal?.RenewAt, now + (why.RetryAfter > Hour ? Limited(why.RetryAfter.Value) : Hour)));

    /// <summary>Limits Retry-After to a week, so that one wrong value cannot let a certificate expire.</summary>
    private static TimeSpan Limited(TimeSpan retryAfter) => retryAfter < Week ? retryAfter : Week;

    private static string Text(DateTimeOffset? time) => time?.ToString("u", CultureInfo.InvariantCulture) ?? "";

    private static DateTimeOffset? Time(string text)
    {
        if (!DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var time))
        {
            return null;
        }

        return time;
    }
}
