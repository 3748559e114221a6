using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.State;

/// <summary>Gives fetches and actions access to the balancer that a sample scope belongs to.</summary>
internal static class ScopeOfBalancer
{
    extension(SampleScope scope)
    {
        /// <summary>The balancer's configuration, or null in a test that has none.</summary>
        public BalancerConfig? Config
        {
            get => (BalancerConfig?)scope.Settings;
            set => scope.Settings = value;
        }

        /// <summary>The counters, servers and tables, or null if no balancer is running.</summary>
        public BalancerState? State
        {
            get => (BalancerState?)scope.Running;
            set => scope.Running = value;
        }

        /// <summary>Returns the state for a fetch whose value a candidate cannot know, and traces that.</summary>
        public BalancerState? ReadLiveState()
        {
            var state = (BalancerState?)scope.Running;
            state?.Trace?.Caveat(Trials.Caveat.State);
            return state;
        }
    }
}
