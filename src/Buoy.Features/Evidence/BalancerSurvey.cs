using System.Net;
using Buoy.Control;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Evidence;

/// <summary>
/// Builds the diagnostics of one balancer resource from the inventories of its successive processes. It does no I/O.
/// </summary>
/// <param name="isMissing">Whether the kernel refuses to bind an address.</param>
/// <param name="readVariables">Returns the variables that a new process would get from the disk.</param>
internal sealed class BalancerSurvey(Func<IPAddress, bool> isMissing, Func<Dictionary<string, string>> readVariables)
{
    /// <summary>
    /// The size limit for the certificates of all balancers together, since a ring message can have at most 1 MiB.
    /// </summary>
    private const int MaxBytes = 500_000, BytesPerEntry = 100, MaxError = 200;
    private const int MaxAddresses = 1000, MaxVariables = 20, AgainSeconds = 5;

    /// <summary>
    /// The certificate files that were served to clients, including by the processes before a reload.
    /// </summary>
    private readonly HashSet<string> _used = [];

    /// <summary>The refusals by file. They stand until the process after a reload has its own verdicts.</summary>
    private Dictionary<string, string> _refusals = [];
    private Inventory? _inventory;
    private long _checkedAt;
    private IReadOnlyList<BindDiagnostics> _binds = [];
    private IReadOnlyList<CertificateDiagnostics> _certificates = [];
    private IReadOnlyList<string> _paused = [], _damage = [], _mistakes = [], _closed = [], _unresolved = [];
    private IReadOnlyList<string> _changedVariables = [];

    /// <param name="now">Seconds since 1970.</param>
    /// <param name="balancers">How many balancers share the message's size limit.</param>
    public BalancerDiagnostics Complete(BalancerDiagnostics state, Inventory? inventory, long now, int balancers)
    {
        if (inventory is null || !state.Listens)
        {
            return state;
        }

        if (!ReferenceEquals(inventory, _inventory) || Math.Abs(now - _checkedAt) >= AgainSeconds)
        {
            _inventory = inventory;
            _checkedAt = now;
            Update(ref _binds, [.. inventory.Addresses.Take(MaxAddresses).Select(b =>
                new BindDiagnostics($"{b.Address}", b.Place, b.MustBeLocal && isMissing(b.Address)))]);
            Update(ref _certificates, Certificates(inventory, now, MaxBytes / balancers));
            Update(ref _paused, inventory.Paused);
            Update(ref _damage, inventory.Damage);
            Update(ref _mistakes, inventory.Mistakes);
            Update(ref _closed, inventory.Closed);
            Update(ref _unresolved, inventory.Unresolved);
            Update(ref _changedVariables, ChangedVariables(inventory));
        }

        return state with
        {
            Binds = _binds, Certificates = _certificates, Paused = _paused, Damage = _damage, Mistakes = _mistakes,
            Closed = _closed, Unresolved = _unresolved, ChangedVariables = _changedVariables,
        };
    }

    private static void Update<T>(ref IReadOnlyList<T> kept, IReadOnlyList<T> present)
    {
        if (!kept.SequenceEqual(present))
        {
            kept = present;
        }
    }

    private static string? NameOf(ExpiringPart part) => part switch
    {
        ExpiringPart.Intermediate => CertificateDiagnostics.Intermediate,
        ExpiringPart.ClientAuthority => CertificateDiagnostics.ClientAuthority,
        ExpiringPart.RevocationList => CertificateDiagnostics.RevocationList,
        _ => null,
    };

    private List<string> ChangedVariables(Inventory inventory)
    {
        if (inventory.Variables.Count == 0)
        {
            return [];
        }

        var present = readVariables();
        return [.. inventory.Variables.Where(v => v.Value != FileList.DigestOfValue(present.GetValueOrDefault(v.Key)))
            .Select(static v => v.Key).Take(MaxVariables)];
    }

    private List<CertificateDiagnostics> Certificates(Inventory inventory, long now, int room)
    {
        _used.IntersectWith(inventory.Certificates.Select(static c => c.File));
        _used.UnionWith(inventory.Certificates.Where(static c => c.IsUsed).Select(static c => c.File));
        _refusals = (from c in inventory.Certificates
                     let refusal = c.Refusal ?? _refusals.GetValueOrDefault(c.File, "")
                     where refusal != ""
                     select (c.File, string.Concat(refusal.Take(MaxError)))).ToDictionary();

        // Use is reported only for certificates that need attention. Otherwise the first client of each healthy
        // certificate would cause a new message with all of them.
        var all = from c in inventory.Certificates
                  let error = c.RenewalError == "" ? null : string.Concat(c.RenewalError.Take(MaxError))
                  let found = new CertificateDiagnostics(c.File, c.NotBefore, c.NotAfter, false, error)
                  {
                      Part = NameOf(c.Part), Refusal = _refusals.GetValueOrDefault(c.File),
                  }
                  let isUsed = _used.Contains(c.File) && found.NeedsAttention(now)
                  select found with { IsUsed = isUsed };
        return [.. all.OrderByDescending(static c => c.IsUsed || c.RenewalError is not null)
            .ThenBy(static c => c.NotAfter)
            .TakeWhile(c => (room -= SizeOf(c)) > 0)];

        static int SizeOf(CertificateDiagnostics c) =>
            BytesPerEntry + c.File.Length + (2 * (c.RenewalError + c.Refusal).Length);
    }
}
