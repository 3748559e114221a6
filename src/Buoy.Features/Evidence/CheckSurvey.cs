using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;

namespace Buoy.Features.Evidence;

/// <summary>Guesses from its script the kind of each failing check that has no declared kind.</summary>
internal sealed class CheckSurvey(ScriptReader read)
{
    /// <summary>A script can change without a change of the CIB.</summary>
    private const int AgainMs = 10_000;

    private (CibVersion Version, long At) _last;
    private List<GuessedCheck> _guesses = [];

    /// <summary>
    /// Called on the event loop. The function that it returns reads the disk, so only the worker thread may call that.
    /// </summary>
    public Func<IReadOnlyList<GuessedCheck>> Prepare(XElement cib, long now)
    {
        var version = CibDocument.Over(cib).Version;
        if (version == _last.Version && (_guesses.Count == 0 || now - _last.At < AgainMs))
        {
            return () => _guesses;
        }

        _last = (version, now);
        var copy = ServiceChecks.Failures(cib).Any() ? new XElement(cib) : null;
        return () => Guess(copy is null ? [] : new ServiceModel(copy, read).Checks);
    }

    private List<GuessedCheck> Guess(IEnumerable<HealthCheck> checks) =>
        _guesses = [.. checks.Where(static c => !c.IsDeclared && c.FailsOn.Any())
            .Select(static c => new GuessedCheck(c.Id, c.Kind is { } kind ? CheckKinds.Name(kind) : null))];
}
