using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>
/// Holds a command's result back until a crash cannot lose its verdict. A node that lacked the verdict would judge the
/// commit again, and could take back what the command has reported as done. It is pure.
/// </summary>
internal sealed class HeldResults
{
    /// <summary>A dead node's loss ends the wait sooner. This limit is for one that is online and never confirms.
    /// </summary>
    private const int MaxWaitMs = 10_000;

    private readonly List<(FinishRequest Result, long Until)> _held = [];

    public int Count => _held.Count;

    public void Hold(long id, ApplyEnd end, long now, List<ApplyEffect> effects)
    {
        _held.Add((new FinishRequest(id, end), now + MaxWaitMs));
        effects.Add(new SecureVerdict(id));
    }

    public void Handle(ApplyEvent e, long now, List<ApplyEffect> effects)
    {
        long? secured = (e as VerdictSecured)?.Id;
        foreach (var held in _held.FindAll(held => held.Result.Id == secured || now >= held.Until))
        {
            _held.Remove(held);
            if (held.Result.Id != secured)
            {
                effects.Add(new PrintOutput(held.Result.Id, new(ApplyTexts.NotSecured, true)));
            }

            effects.Add(held.Result);
        }
    }
}
