using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace Buoy.Scheduler.Model;

/// <summary>
/// An action's meta attributes: those of the operation's configuration, which all its actions share, and those set for
/// this action alone.
/// </summary>
internal sealed class ActionMeta(
    IReadOnlyDictionary<string, string>? shared) : IEnumerable<KeyValuePair<string, string>>
{
    private Dictionary<string, string>? _own;

    [DisallowNull]
    public string? this[string name]
    {
        get => _own?.GetValueOrDefault(name) ?? shared?.GetValueOrDefault(name);
        set => (_own ??= new Dictionary<string, string>(StringComparer.Ordinal))[name] = value;
    }

    public string? GetValueOrDefault(string name) => this[name];

    public IEnumerator<KeyValuePair<string, string>> GetEnumerator()
    {
        foreach (KeyValuePair<string, string> pair in shared ?? (IEnumerable<KeyValuePair<string, string>>)[])
        {
            if (_own?.ContainsKey(pair.Key) != true)
            {
                yield return pair;
            }
        }

        foreach (KeyValuePair<string, string> pair in _own ?? [])
        {
            yield return pair;
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
