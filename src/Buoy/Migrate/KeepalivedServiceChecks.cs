using System.Text.RegularExpressions;
using Buoy.Cib;

namespace Buoy.Migrate;

/// <summary>Decides which tracked checks watch a service without data. The others stay preferences.</summary>
/// <param name="directory">Of keepalived.conf, where its scripts may lie too.</param>
internal sealed partial class KeepalivedServiceChecks(string directory)
{
    private readonly List<(string Check, string Unit)> _watched = [], _onlyOnActive = [];
    private readonly List<string> _preferences = [];

    /// <summary>The value of <see cref="ServiceChecks.Mark"/> for each check that gets one.</summary>
    public IEnumerable<(string Check, string Mark)> Marks => _watched.GroupBy(static w => w.Check, static w => w.Unit)
        .Select(static units => (units.Key, string.Join(',', units)))
        .Concat(_preferences.Except(_watched.Select(static w => w.Check))
            .Select(static check => (check, ServiceChecks.None)));

    /// <summary>What was decided, in whole lines.</summary>
    public string Decisions => string.Concat(_watched.Select(static w =>
        $"{w.Unit}: {w.Check} is the check of its service. When it fails, the floating IP moves to a node where it "
        + "passes, whatever its weight.\n").Concat(_onlyOnActive.Select(static w =>
        $"{w.Unit}: a notify script stops the service on the standby, so only the weight of {w.Check} counts.\n")));

    public bool Watches(string check, string unit) => _watched.Contains((check, unit));

    /// <param name="unit">A floating IP, or a group of them.</param>
    /// <param name="hasBalancer">The built-in balancer serves it, in place of a check of HAProxy.</param>
    /// <param name="onBackup">The commands that a node runs when it becomes the standby.</param>
    public void Add(
        string unit, List<TrackedCheck> tracked, bool hasNoData, bool hasBalancer, IEnumerable<string> onBackup)
    {
        var others = tracked.FindAll(c => c.Script is not null
            && ScriptSigns.AsksNoService(ScriptFiles.Body(TextOf(c))));
        _preferences.AddRange(others.Where(static c => !ScriptSigns.AsksNoService(c.Script!))
            .Select(static c => c.Id));

        // Such a check fails on a healthy standby. With a mark, no move by hand could go there.
        List<string> stopped = [.. onBackup.SelectMany(StoppedServices)];
        var onlyOnActive = tracked.Except(others).Where(c => c.Weight != 0 && WatchesOneOf(c, stopped)).ToList();
        _preferences.AddRange(onlyOnActive.Select(static c => c.Id));
        _onlyOnActive.AddRange(onlyOnActive.Select(c => (c.Id, unit)).Distinct());

        // So does one for a database's primary, also beside a proxy.
        var ofPrimary = tracked.FindAll(c => c.Weight != 0 && ScriptSigns.AsksForPrimary(TextOf(c)));
        _preferences.AddRange(ofPrimary.Select(static c => c.Id));
        if (!hasNoData)
        {
            return;
        }

        var candidates = tracked.Except(others).Except(ofPrimary)
            .Where(static c => !c.IsReversed && (c.Script ?? c.Process) is not null).ToList();
        var certain = candidates.FindAll(NamesService);
        var chosen = (certain.Count > 0 || hasBalancer ? certain : candidates).Except(onlyOnActive);
        _watched.AddRange(chosen.Select(c => (c.Id, unit)).Distinct());
    }

    /// <summary>A request to this node that names no server is taken for one to these.</summary>
    private bool WatchesOneOf(TrackedCheck check, List<string> servers)
    {
        string text = $"{TextOf(check)}; {check.Id}";
        bool asksUnnamedServer = AsksThisNode().IsMatch(text) && KnownServices.WithoutData(text) is null;
        return servers.Exists(name => asksUnnamedServer || text.Contains(name, StringComparison.OrdinalIgnoreCase));
    }

    private string TextOf(TrackedCheck check) =>
        check.Process ?? ScriptFiles.Text(check.Script ?? "", directory);

    private IEnumerable<string> StoppedServices(string command) => ScriptSigns
        .StopsOnStandby(ScriptFiles.Text(command, directory)).Select(KnownServices.WithoutData).OfType<string>();

    private bool NamesService(TrackedCheck check)
    {
        string text = TextOf(check);
        return KnownServices.WithoutData($"{text}; {check.Id}") is not null || AsksThisNode().IsMatch(text);
    }

    [GeneratedRegex(@"(\b(curl|wget|nc|ncat|dig|nslookup|host)\s|/dev/tcp/).*(localhost|127\.0\.0\.1|::1\b)")]
    private static partial Regex AsksThisNode();
}
