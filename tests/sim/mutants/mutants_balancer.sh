# shellcheck shell=sh
# mutants_balancer.sh: bugs that the balancer's rules must catch; mutants_list.sh reads this file.
by balancer
mutant a_move_of_the_balancer_ends_before_its_copy controller/core/election.c \
	's/!contains\(&to->isr, &targets\)\)/(!to->move_goal && !contains(&to->isr, &targets)))/'
by balancer
mutant the_balancer_rests_for_ever controller/core/balance/damper.c \
	's/now_ms >= d->rest_until_ms &&/d->rest_until_ms == 0 &&/'
