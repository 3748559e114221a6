namespace Buoy.Balancer.Language;

/// <summary>
/// Handles the directives that begin with a dot (configuration manual 2.4). <c>.if .elif .else .endif</c> include or
/// skip lines, and <c>.notice .warning .alert .diag</c> print a message.
/// </summary>
internal sealed class ConditionalBlocks(ParseContext context)
{
    private readonly Stack<Level> _levels = new();
    private readonly RuntimeOptions _options = new();
    private bool _broken;

    /// <summary>One open <c>.if</c>.</summary>
    /// <param name="Outside">
    /// Whether the whole block lies within skipped lines, so that none of its conditions is evaluated.
    /// </param>
    /// <param name="Active">Are its lines read now?</param>
    /// <param name="Taken">Was one of its branches read already?</param>
    /// <param name="Else">Was there an <c>.else</c>?</param>
    /// <param name="AsksForRelease">Whether one of its conditions asks for a version or a feature.</param>
    private readonly record struct Level(bool Outside, bool Active, bool Taken, bool Else, bool AsksForRelease);

    /// <summary>Whether the current line is in a block that was written for certain releases or builds.</summary>
    public bool DependsOnRelease => _levels.Any(static level => level.AsksForRelease);

    /// <summary>Whether the current line is in a skipped branch.</summary>
    public bool Skipping => _levels.TryPeek(out var level) && !level.Active;

    /// <summary>
    /// Handles the current line if it is a directive. Returns false for other lines, and for a message directive in a
    /// skipped branch.
    /// </summary>
    public bool Directive(string k)
    {
        switch (k)
        {
            case ".if":
                bool outside = Skipping;
                bool value = !outside && Condition();
                _levels.Push(new Level(outside, value, value, false, AsksForRelease()));
                return true;
            case ".elif" when Inside(k):
                var at = _levels.Pop();
                bool now = !at.Outside && !at.Taken && Condition();
                bool asks = at.AsksForRelease || AsksForRelease();
                _levels.Push(at with { Active = now, Taken = at.Taken || now, AsksForRelease = asks });
                return true;
            case ".else" when NoArgument() && Inside(k):
                var top = _levels.Pop();
                bool rest = !top.Outside && !top.Taken;
                _levels.Push(top with { Active = rest, Taken = true, Else = true });
                return true;
            case ".endif" when NoArgument() && Inside(k):
                _levels.Pop();
                return true;
            case ".elif" or ".else" or ".endif":
                return true;
        }

        if (Skipping)
        {
            return false;
        }

        if (k is ".notice" or ".warning" or ".alert" or ".diag")
        {
            Message(k);
            return true;
        }

        if (k.StartsWith('.'))
        {
            context.AlertTight($"unknown directive '{k}'.");
            return true;
        }

        _options.Note(context.Words);
        return false;
    }

    /// <summary>Called at the end of a file, where every block must have been closed.</summary>
    public void End()
    {
        if (_levels.Count > 0 && !_broken)
        {
            context.AbortTight("non-terminated '.if' block.");
            _levels.Clear();
        }
    }

    private bool AsksForRelease() => context.Words.Exists(static word =>
        word.Contains("version_", StringComparison.Ordinal) || word.Contains("feature(", StringComparison.Ordinal));

    private bool Condition()
    {
        string text = string.Join(' ', context.Words.Skip(1));
        try
        {
            return ConditionEvaluator.Evaluate(text, context.Variable, _options);
        }
        catch (ConditionException e)
        {
            _broken = true;
            string k = context.Keyword;
            string caret = new(' ', 2 + k.Length + 1 + e.Position);
            context.AbortTight($"{e.Message} in '{k}' at position {e.Position + 1}:\n  {k} {text}\n{caret}^");
            return false;
        }
    }

    private bool Inside(string k)
    {
        if (_levels.Count == 0)
        {
            context.AbortTight($"lone '{k}' with no matching '.if'.");
            return false;
        }

        if (_levels.Peek().Else && k != ".endif")
        {
            context.AbortTight($"'{k}' after '.else' is not permitted.");
            _broken = true;
            return false;
        }

        return true;
    }

    private bool NoArgument()
    {
        if (context.Words.Count == 1)
        {
            return true;
        }

        context.AbortTight($"Unexpected argument '{context[1]}' for '{context.Keyword}'.");
        return false;
    }

    private void Message(string k)
    {
        string text = $"'{context[1]}'.";
        if (context.Words.Count > 2)
        {
            context.AlertTight(
                $"'{k}' expects one word, but '{context[2]}' follows it. Put a message with blanks in quotes.");
            return;
        }

        switch (k)
        {
            case ".alert":
                context.AbortTight(text);
                _broken = true;
                break;
            case ".diag" when context.Diagnosing:
                context.Add(Severity.Diagnosis, $"config : parsing [{context.Place}]: {text}");
                break;
            case ".diag":
                break;
            default:
                context.Add(k == ".notice" ? Severity.Notice : Severity.Warning,
                    $"config : parsing [{context.Place}]: {text}");
                break;
        }
    }
}
