namespace Buoy.Scheduler.Model;

/// <summary>
/// Matches a POSIX extended regular expression. The caller supplies it, because the scheduler makes no native calls.
/// Throws <see cref="FormatException"/> for a bad pattern.
/// </summary>
/// <returns>For each text the match and its groups 1 to 9, or null.</returns>
public delegate string[]?[] PatternMatcher(string pattern, IReadOnlyList<string> texts);
