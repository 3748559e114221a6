using System.Text.RegularExpressions;
using Buoy.Service;
using Buoy.Service.Guessing;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Migrate;

/// <summary>Decides each tracked check's kind, and which of the checks watch a stateless service.</summary>
/// <param name="directory">The directory of keepalived.conf, which may hold its scripts too.</param>
/// <param name="corrections">The kinds that the user has given.</param>
internal sealed partial class KeepalivedServiceChecks(string directory, Dictionary<string, CheckKind> corrections)
{
    private readonly List<(string Check, string Unit)> _watched = [], _onlyOnActive = [];
    private readonly List<string> _preferences = [];
    private readonly Dictionary<string, CheckKind> _kinds = [];

    /// <summary>The decisions as text for the operator, in whole lines.</summary>
    public string Decisions => string.Concat(_watched.Select(static w =>
        $"{w.Unit}: {w.Check} is the check of its service. When it fails, the floating IP moves to a node where it "
        + "passes, whatever its weight.\n").Concat(_onlyOnActive.Select(static w =>
        $"{w.Unit}: a notify script stops the service on the standby, so only the weight of {w.Check} counts.\n"))
        .Concat(_kinds.Keys.Select(Describe)));

    /// <summary>
    /// Returns the check's value of <see cref="ServiceChecks.MetaAttribute"/>, or null if it gets none.
    /// </summary>
    public string? ServiceAttributeOf(string check)
    {
        string units = string.Join(',', _watched.Where(w => w.Check == check).Select(static w => w.Unit));
        bool isNone = _preferences.Contains(check);
        if (corrections.TryGetValue(check, out var given) && given != CheckKind.Role)
        {
            isNone = given == CheckKind.Preference;
        }

        if (units != "")
        {
            return units;
        }

        if (isNone)
        {
            return ServiceChecks.None;
        }

        return null;
    }

    /// <summary>Returns a check's kind. An interface that keepalived tracks implicitly is a preference.</summary>
    public CheckKind KindOf(string check)
    {
        if (_watched.Exists(w => w.Check == check))
        {
            return CheckKind.Service;
        }

        return corrections.GetValueOrDefault(check, _kinds.GetValueOrDefault(check, CheckKind.Preference));
    }

    /// <exception cref="FormatException">The user has named a check that the file does not track.</exception>
    public void RequireCorrectedChecks()
    {
        if (corrections.Keys.Except(_kinds.Keys).FirstOrDefault() is { } name)
        {
            throw new FormatException($"--check names '{name}', "
                + (_kinds.Count == 0 ? "but no check is converted" : $"expected {string.Join(" or ", _kinds.Keys)}"));
        }
    }

    public bool Watches(string check, string unit) => _watched.Contains((check, unit));

    /// <param name="unit">A floating IP, or a group of them.</param>
    /// <param name="hasBalancer">Whether the built-in balancer serves it, in place of a check of HAProxy.</param>
    /// <param name="onBackup">The commands that a node runs when it becomes the standby.</param>
    public void Add(
        string unit, List<TrackedCheck> tracked, bool hasNoData, bool hasBalancer, IEnumerable<string> onBackup)
    {
        tracked.FindAll(static c => c.ChecksService).ForEach(c => corrections.TryAdd(c.Id, CheckKind.Service));
        var others = tracked.FindAll(c => c.Script is not null
            && ScriptHeuristics.AsksNoService(ScriptHeuristics.Body(TextOf(c))));
        _preferences.AddRange(others.Where(static c => !ScriptHeuristics.AsksNoService(c.Script!))
            .Select(static c => c.Id));

        // A check of a service that is stopped on the standby fails on a healthy standby. If it were marked as the
        // check of the service, no manual move could go there.
        List<string> stopped = [.. onBackup.SelectMany(StoppedServices)];
        var onlyOnActive = tracked.Except(others).Where(c => c.Weight != 0 && WatchesOneOf(c, stopped)).ToList();
        _preferences.AddRange(onlyOnActive.Select(static c => c.Id));
        _onlyOnActive.AddRange(onlyOnActive.Select(c => (c.Id, unit)).Distinct());

        // A check for a database's primary also fails on a healthy standby, even if there is a proxy beside it.
        var ofPrimary = tracked.FindAll(c => c.Weight != 0 && ScriptHeuristics.AsksForPrimary(TextOf(c)));
        _preferences.AddRange(ofPrimary.Select(static c => c.Id));
        foreach (var check in tracked)
        {
            bool isPreference = check.IsReversed || (check.Script ?? check.Process) is null || others.Contains(check);
            bool isRole = onlyOnActive.Contains(check) || ofPrimary.Contains(check) || IsStopped(check, onBackup)
                || UnclassifiedChecks.IsForPrimary(
                    check.Id, ScriptHeuristics.WithoutMessages(TextOf(check)), !hasNoData);
            if (isPreference)
            {
                _kinds[check.Id] = CheckKind.Preference;
            }
            else
            {
                _kinds[check.Id] = isRole ? CheckKind.Role : CheckKind.Service;
            }
        }

        if (!hasNoData)
        {
            return;
        }

        var candidates = tracked.Except(others).Except(ofPrimary)
            .Where(static c => !c.IsReversed && (c.Script ?? c.Process) is not null).ToList();
        var certain = candidates.FindAll(NamesService);
        var chosen = (certain.Count > 0 || hasBalancer ? certain : candidates).Except(onlyOnActive);
        _watched.AddRange(tracked.Where(IsOfService).Select(c => (c.Id, unit)).Distinct());

        bool IsOfService(TrackedCheck check)
        {
            if (corrections.TryGetValue(check.Id, out var given))
            {
                return given == CheckKind.Service;
            }

            return chosen.Contains(check);
        }
    }

    private string Describe(string check) => $"{check}: its kind is " + KindOf(check) switch
    {
        CheckKind.Service => "service, so a node on which it fails counts as unable to serve",
        CheckKind.Role => "role, so it may fail on a standby, but not on the active node",
        _ => "preference, so only its location rule counts",
    } + $". To correct that: --check {check}=service|role|preference\n";

    /// <summary>
    /// Returns whether the check tests one of these services. A request to localhost that names no known service is
    /// assumed to do so.
    /// </summary>
    private bool WatchesOneOf(TrackedCheck check, List<string> servers)
    {
        string text = $"{TextOf(check)}; {check.Id}";
        bool asksUnnamedServer = AsksThisNode().IsMatch(text) && KnownServices.WithoutData(text) is null;
        return servers.Exists(name => asksUnnamedServer || text.Contains(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Returns whether a notify script stops the process or unit that the check's last word names.</summary>
    private bool IsStopped(TrackedCheck check, IEnumerable<string> onBackup)
    {
        string name = check.Process ?? check.Script?.Split(' ')[^1] ?? "";
        if (check.Weight == 0 || name is not [var first, ..] || !char.IsAsciiLetter(first))
        {
            return false;
        }

        return onBackup.SelectMany(command => ScriptHeuristics.StopsOnStandby(ScriptFiles.Text(command, directory)))
            .Any(line => line.Split(' ', '/', ')', '`', '"', '\'').Contains(name));
    }

    private string TextOf(TrackedCheck check) =>
        check.Process ?? ScriptFiles.Text(check.Script ?? "", directory);

    private IEnumerable<string> StoppedServices(string command) => ScriptHeuristics
        .StopsOnStandby(ScriptFiles.Text(command, directory)).Select(KnownServices.WithoutData).OfType<string>();

    private bool NamesService(TrackedCheck check)
    {
        string text = TextOf(check);
        return KnownServices.WithoutData($"{text}; {check.Id}") is not null || AsksThisNode().IsMatch(text);
    }

    [GeneratedRegex(@"(\b(curl|wget|nc|ncat|dig|nslookup|host)\s|/dev/tcp/).*(localhost|127\.0\.0\.1|::1\b)")]
    private static partial Regex AsksThisNode();
}
