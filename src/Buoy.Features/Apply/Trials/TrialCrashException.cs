namespace Buoy.Features.Apply.Trials;

/// <summary>A signal that Buoy has not sent has ended a candidate, or the process that drives it.</summary>
internal sealed class TrialCrashException(string message) : IOException(message);

/// <summary>A candidate has run, and has exited or used up its time or memory.</summary>
internal sealed class CandidateFailureException(string message) : IOException(message);
